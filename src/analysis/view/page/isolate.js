// Keeps users' text from reordering the text around it (Unicode's UAX #9). Controls are shown as
// escapes, and each phrase in a right-to-left script is isolated. No text can end such an isolate
// early, because a phrase has no control or separator.
"use strict";

const {isolatedString, isolateText} = (() => {
  const CONTROL = /(?![\t\n])[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;
  // Unicode reserves these blocks for right-to-left scripts.
  const LETTER =
    "[\\u0590-\\u08ff\\ufb1d-\\ufdff\\ufe70-\\ufefe\\u{10800}-\\u{10fff}\\u{1e800}-\\u{1efff}]";
  const PHRASE = new RegExp(
    `(${LETTER}(?:[ \\d\\p{M}\\p{Join_Control}]*${LETTER})*\\p{M}*)`,
    "u",
  );

  // The parts at odd positions are the right-to-left phrases.
  function partsOf(text) {
    // This is the spelling of base::on_one_line: the bytes of UTF-8, as in a string of C.
    const escape = (control) => encodeURIComponent(control).toLowerCase().replaceAll("%", "\\x");
    return text.replace(CONTROL, escape).split(PHRASE);
  }

  // For titles and options, which cannot have elements. Elsewhere, elements are better, because
  // they add nothing to a text that is copied.
  function isolatedString(text) {
    return partsOf(text)
      .map((part, index) => (index % 2 === 1 ? `\u2068${part}\u2069` : part))
      .join("");
  }

  function isolate(phrase, parent) {
    const isSvg = parent instanceof SVGElement;
    const element = document.createElementNS(parent.namespaceURI, isSvg ? "tspan" : "bdi");
    if (isSvg) element.setAttribute("unicode-bidi", "isolate");
    element.append(phrase);
    return element;
  }

  // Rewrites the texts and tooltips in an element. Apply it only once.
  function isolateText(element) {
    const tooltip = element.getAttribute("title");
    if (tooltip) element.setAttribute("title", isolatedString(tooltip));
    for (const node of [...element.childNodes]) {
      if (node.nodeType === Node.ELEMENT_NODE) {
        isolateText(node);
      } else if (["option", "title"].includes(element.localName)) {
        node.data = isolatedString(node.data);
      } else {
        const parts = partsOf(node.data);
        if (parts[0] === node.data) continue;
        node.replaceWith(
          ...parts.map((part, index) => (index % 2 === 1 ? isolate(part, element) : part)),
        );
      }
    }
    return element;
  }

  return {isolatedString, isolateText};
})();
