// Says where in the application an error has occurred: in its text, and in a short traceback.

import { failure, isInstance, unlessThrown, withCauses } from "./errors.mjs";
import { placeIn } from "./sources.mjs";

// If an error has properties or a successor, `inspect` puts a brace or a comma after its last frame.
const FRAME =
  /\n {4,}(?:at .*?|\.\.\. \d+ lines matching cause stack trace \.\.\.)(?=(?: \{|,)?$)/gm;
const FRAMES_AFTER_TENTH = /((?:\n {4,}at .*){10})(?:\n {4,}at .*)+/g;
const FIRST_LINE_BYTES_MAX = 400; // A box keeps only 500 bytes of some errors.

/** Returns a frame of the application, with its source line if it is compiled, or else nothing. */
function ownFrame(frame) {
  const place = placeIn(frame, { isOfError: true });
  return place && (frame.includes(`/${place.slice(2, -1)}:`) ? frame : frame + place);
}

const packageFrame = (frame) =>
  frame.includes("/node_modules/") && !frame.includes("/ovid-library/") ? frame : "";

/** If no frame is the application's, those of packages stay, since they are the only clue. */
const withOwnFrames = (traceback) =>
  traceback
    .replace(FRAME, traceback.match(FRAME)?.some(ownFrame) ? ownFrame : packageFrame)
    .replace(FRAMES_AFTER_TENTH, "$1");

/** Skips the message, which may quote another stack. */
function framesOf(error) {
  if (!isInstance(error, Error)) return [];
  const { stack, message } = error;
  const start = stack.indexOf(message);
  return stack.slice(start < 0 ? 0 : start + message.length).match(FRAME) ?? [];
}

/** Returns the application's innermost line that has led to an error, such as " (shop.mjs:17)". */
export function placeOfError(error) {
  const frames = unlessThrown(() => withCauses(error).flatMap(framesOf)) ?? [];
  return placeIn(frames.join(""), { isOfError: true });
}

/** The library's own errors name their subject. */
const isOfLibrary = (error) => unlessThrown(() => framesOf(error)[0].includes("/ovid-library/"));

function withPlace(text, place) {
  if (!place || text.includes(place)) return text;
  const [line] = text.split("\n", 1);
  if (Buffer.byteLength(line) > FIRST_LINE_BYTES_MAX) return `${place.trimStart()} ${text}`;
  return line + place + text.slice(line.length);
}

/**
 * Like `failure`, but the error has its place, and the traceback only the application's frames.
 * If the thrown value has no such frame, `origin` returns the place of the function that has run.
 */
export function locatedFailure(thrown, origin = () => "") {
  const { error, traceback } = failure(thrown, withOwnFrames);
  const place = placeOfError(thrown) || (isOfLibrary(thrown) ? "" : origin());
  return { error: withPlace(error, place), traceback };
}
