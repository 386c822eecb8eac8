// Makes the sequence diagram in <main> interactive: the names stay in view, and a click on a step
// dims all steps that did not happen before it.
"use strict";

(() => {
  const main = document.querySelector("main");
  let selected = null;

  function select(number) {
    selected = number;
    const groups = [...main.querySelectorAll(".row")];
    const rows = new Map(groups.map((group) => [Number(group.dataset.row), group.dataset]));
    const lifelines = new Set();
    const past = new Set([number]);
    for (let row = number ?? -1; row >= 0; --row) {
      const step = rows.get(row);
      if (!step || !(past.has(row) || lifelines.has(step.lifeline))) continue;
      past.add(row);
      lifelines.add(step.lifeline);
      if (step.cause !== "") past.add(Number(step.cause));
    }
    for (const group of groups) {
      group.classList.toggle("unrelated", number !== null && !past.has(Number(group.dataset.row)));
    }
  }

  main.addEventListener("click", (event) => {
    const group = event.target.closest(".row");
    const number = group ? Number(group.dataset.row) : null;
    select(number === selected ? null : number);
  });
  main.addEventListener("scroll", () => {
    const image = main.querySelector("svg");
    const scale = image.viewBox.baseVal.width / image.getBoundingClientRect().width;
    main.querySelector("#heads").setAttribute("transform", `translate(0 ${main.scrollTop * scale})`);
  });
  main.scrollTop = main.scrollHeight;
})();
