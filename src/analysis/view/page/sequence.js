// Makes the sequence diagram in <main> interactive: the names stay in view, and a click on a step
// dims all steps that did not happen before it.
"use strict";

// Prepares the diagram that has just been put into <main>, and scrolls to its last step.
const showSequence = (() => {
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

  // A name that is wider than its box loses its middle, and is whole in the tooltip.
  function fitName(box) {
    const label = box.nextElementSibling;
    const name = [...label.textContent];
    const share = (box.width.baseVal.value - 12) / label.getComputedTextLength();
    if (share >= 1) return;
    const half = Math.max(1, Math.floor((share * name.length - 1) / 2));
    const tooltip = document.createElementNS(label.namespaceURI, "title");
    tooltip.append(name.join(""));
    label.replaceChildren(tooltip, [...name.slice(0, half), "…", ...name.slice(-half)].join(""));
  }

  function keepNamesInView() {
    main.querySelector("#heads").setAttribute("transform", `translate(0 ${main.scrollTop})`);
  }

  function show() {
    selected = null;
    main.querySelectorAll("#heads rect[rx]").forEach(fitName);
    isolateText(main);
    const last = [...main.querySelectorAll(".row")].at(-1);
    // A step may be wider than the window, and its dot matters most.
    for (const part of [last, last?.querySelector("circle")]) {
      part?.scrollIntoView({block: "nearest", inline: "nearest"});
    }
    main.scrollTop = main.scrollHeight;
    keepNamesInView();
  }

  main.addEventListener("click", (event) => {
    const group = event.target.closest(".row");
    const number = group ? Number(group.dataset.row) : null;
    select(number === selected ? null : number);
  });
  main.addEventListener("scroll", keepNamesInView);
  if (main.querySelector("svg")) show();
  return show;
})();
