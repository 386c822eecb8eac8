#pragma once
// The events of a diagram as the page reads them (src/view/page/run.js). They are columns, one
// after the other, of numbers as in recordings (record/numbers.hpp). Columns deflate well: a
// million events take less than 10 MB.
//
//   head        text: a JSON object with
//                 nodes     [{id}], in the order of their columns
//                 kinds     names of the kinds of events that occur
//                 start     wall time of the first event of the run, in ms since 1970
//                 broken    {at, why}, at in ns since then; null if no promise was broken
//                 remarks   sentences for people
//   events      their number
//   time        ns since the event before; of the first, since the start
//   column      of the node
//   kind        its place in kinds
//   peer        its column + 1; 0: none
//   first       number of the first record that it is about; 0: none
//   count       of these records
//   patterns    text: lines. The texts of events with numbers left out, a byte 1 in their place
//   pattern     line of the event's text
//   numbers     those that were left out of the texts, as many as each pattern says
//   causes      how many causes the event has, times 2; + 1 if one of them was not recorded
//   cause       of each cause: how many events before this one it stands
//
// The page holds all that deflated (RFC 1951) and in base 64.

#include <string>

#include "analysis/view/diagram.hpp"

namespace ovid::view {

std::string page_data_of(const Diagram& diagram);

}  // namespace ovid::view
