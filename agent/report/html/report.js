"use strict";
// Adds sorting and filtering. The report is complete without this script.
(() => {
  const byID = (id) => document.getElementById(id);

  // Printing shows everything, and leaves the page as it was.
  let closed = [];
  addEventListener("beforeprint", () => {
    closed = [...document.querySelectorAll("details:not([open])")];
    for (const details of closed) details.open = true;
  });
  addEventListener("afterprint", () => {
    for (const details of closed) details.open = false;
  });

  // A link to a target opens its details.
  const openLinked = () => {
    for (const details of document.querySelectorAll(".target:target details")) details.open = true;
  };
  addEventListener("hashchange", openLinked);
  addEventListener("load", openLinked);

  if (!byID("controls")) return;
  const body = byID("fleet").tBodies[0];
  const rows = [...body.rows];
  const headers = [...byID("fleet").tHead.rows[0].cells];

  const collator = new Intl.Collator("en", { numeric: true });
  headers.forEach((header, column) => {
    const button = document.createElement("button");
    button.append(...header.childNodes);
    header.append(button);
    // A column with keys sorts the greatest, or worst, first.
    const hasKeys = "key" in rows[0].cells[column].dataset;
    const compare = (a, b) => hasKeys ? a.dataset.key - b.dataset.key : collator.compare(a.textContent, b.textContent);
    button.addEventListener("click", () => {
      const order = header.getAttribute("aria-sort");
      const ascending = order ? order === "descending" : !hasKeys;
      for (const other of headers) other.removeAttribute("aria-sort");
      header.setAttribute("aria-sort", ascending ? "ascending" : "descending");
      body.append(...[...rows].sort((a, b) => compare(a.cells[column], b.cells[column]) * (ascending ? 1 : -1)));
    });
  });

  const texts = rows.map((row) => [row.dataset.members, ...[...row.cells].map((cell) => cell.textContent)].join(" ").toLowerCase());
  const filter = () => {
    const words = byID("filter").value.toLowerCase().split(/\s+/);
    const onlyProblems = byID("only-problems").checked;
    rows.forEach((row, i) => {
      row.hidden = !words.every((word) => texts[i].includes(word)) || (onlyProblems && row.matches(".healthy"));
    });
    const shown = rows.filter((row) => !row.hidden).length;
    byID("count").value = shown < rows.length ? `Showing ${shown} of ${rows.length} rows` : "";
  };
  byID("controls").addEventListener("input", filter);
  byID("controls").hidden = false;
})();
