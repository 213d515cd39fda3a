// The lint rules of `staff/ci/javascript/run`.
import js from "@eslint/js";

// Commands and log lines come from students' code, and must stay text.
const HTML_SINKS = ["innerHTML", "outerHTML", "insertAdjacentHTML"];

export default [
  js.configs.recommended,
  {
    rules: {
      eqeqeq: "error",
      "no-eval": "error",
      "no-restricted-properties": ["error", ...HTML_SINKS.map((property) => ({ property }))],
      // The type checker reports these, and knows the globals of other scripts.
      "no-undef": "off",
      "no-var": "error",
      "prefer-const": "error",
    },
  },
  {
    files: ["**/*.js"],
    languageOptions: { sourceType: "script" },
    rules: { "no-unused-vars": ["error", { vars: "local" }] },
  },
];
