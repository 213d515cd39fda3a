// Adds what mdBook lacks for a Chinese book: Chinese-language search and Chinese button labels.
"use strict";

(() => {
  const CHINESE = /\p{Script=Han}/u;
  const BEFORE = 30;
  const AFTER = 120;

  // mdBook indexes only space-separated words, so a query that contains Chinese scans the full text instead.
  const load = elasticlunr.Index.load.bind(elasticlunr.Index);
  elasticlunr.Index.load = (data) => {
    const index = load(data);
    const search = index.search.bind(index);
    index.search = (query, options) =>
      CHINESE.test(query) ? find(Object.entries(index.documentStore.docs), query) : search(query, options);
    return index;
  };

  // Returns the sections that contain every word of the query, with title matches first.
  function find(sections, query) {
    const words = query.toLowerCase().split(/\s+/).filter(Boolean);
    const holdsAll = (text) => words.every((word) => text.toLowerCase().includes(word));
    return sections
      .filter(([, section]) => holdsAll(`${section.title} ${section.body}`))
      .map(([ref, section]) => ({
        ref,
        score: holdsAll(section.title) ? 2 : 1,
        doc: { ...section, body: excerpt(section.body, words) },
      }))
      .sort((one, other) => other.score - one.score);
  }

  // Returns the text around the first matching word. mdBook highlights only space-separated words.
  function excerpt(body, words) {
    const places = words.map((word) => body.toLowerCase().indexOf(word)).filter((place) => place >= 0);
    const start = Math.max(0, Math.min(...places, body.length) - BEFORE);
    const part = places.length > 0 ? body.slice(start, start + BEFORE + AFTER) : body.slice(0, AFTER);
    const escaped = words.map((word) => word.replace(/[.*+?^${}()|[\]\\]/g, "\\$&"));
    return part.replace(new RegExp(escaped.join("|"), "gi"), " $& ");
  }

  const WORDS = {
    "Auto": "自动",
    "Change theme": "更换主题",
    "Copy to clipboard": "复制",
    "Keyboard shortcuts": "键盘快捷键",
    "Next chapter": "下一章",
    "Previous chapter": "上一章",
    "Print this book": "打印本书",
    "Search (`/`)": "搜索（/）",
    "Search this book ...": "搜索本书……",
    "Toggle Searchbar": "打开或关闭搜索栏",
    "Toggle Table of Contents": "打开或关闭目录",
  };
  const HELP = {
    "Press ← or → to navigate between chapters": "按 ← 或 → 翻到上一章或下一章",
    "Press S or / to search in the book": "按 S 或 / 搜索本书",
    "Press ? to show this help": "按 ? 显示这份说明",
    "Press Esc to hide this help": "按 Esc 关闭这份说明",
  };
  for (const element of document.querySelectorAll("[title], [aria-label], [placeholder]")) {
    for (const attribute of ["title", "aria-label", "placeholder"]) {
      const word = WORDS[element.getAttribute(attribute)];
      if (word) element.setAttribute(attribute, word);
    }
  }
  for (const line of document.querySelectorAll("#mdbook-help-popup p, #mdbook-help-popup h2, #mdbook-theme-list button")) {
    const text = line.textContent.trim();
    line.textContent = HELP[text] ?? WORDS[text] ?? text;
  }

  const header = document.getElementById("mdbook-searchresults-header");
  const inChinese = () => {
    const found = /^(No|\d+) search results? for '(.*)'[:.]$/s.exec(header.textContent);
    if (found) header.textContent = found[1] === "No" ? `没有找到“${found[2]}”` : `“${found[2]}”：${found[1]} 处`;
  };
  if (header) new MutationObserver(inChinese).observe(header, { childList: true, characterData: true, subtree: true });
})();
