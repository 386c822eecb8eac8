// Reduces the traceback of an error to the frames of the application.

import { placeIn } from "./sources.mjs";

// If an error has properties or a successor, `inspect` puts a brace or a comma after its last frame.
const FRAME =
  /\n {4,}(?:at .*?|\.\.\. \d+ lines matching cause stack trace \.\.\.)(?=(?: \{|,)?$)/gm;

/** Returns a frame of the application, with its source line if it is compiled, or else nothing. */
function ownFrame(frame) {
  const place = placeIn(frame, { isOfError: true });
  return place && (frame.includes(`/${place.slice(2, -1)}:`) ? frame : frame + place);
}

const packageFrame = (frame) =>
  frame.includes("/node_modules/") && !frame.includes("/ovid-library/") ? frame : "";

/** If no frame is the application's, those of packages stay, since they are the only clue. */
export const withOwnFrames = (traceback) =>
  traceback.replace(FRAME, traceback.match(FRAME)?.some(ownFrame) ? ownFrame : packageFrame);
