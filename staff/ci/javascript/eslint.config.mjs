// The lint rules of `staff/ci/javascript/run`.
import js from "@eslint/js";
import globals from "globals";

// Commands and log lines come from students' code, and must stay text.
const HTML_SINKS = ["innerHTML", "outerHTML", "insertAdjacentHTML"];

// `picture/modules.rs` joins the modules by dropping their imports, which suits only plain named ones.
const BEYOND_THE_BUNDLER = ["ImportNamespaceSpecifier", "ImportExpression", "ExportDefaultDeclaration", "ExportAllDeclaration", "ExportSpecifier"];

export default [
  js.configs.recommended,
  {
    languageOptions: { globals: globals.browser },
    rules: {
      eqeqeq: "error",
      "no-eval": "error",
      "no-restricted-properties": ["error", ...HTML_SINKS.map((property) => ({ property }))],
      "no-var": "error",
      "prefer-const": "error",
    },
  },
  { files: ["**/*.js"], rules: { "no-restricted-syntax": ["error", ...BEYOND_THE_BUNDLER] } },
  { files: ["**/*.mjs"], languageOptions: { globals: globals.node } },
];
