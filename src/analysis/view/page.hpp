#pragma once
// The page that shows a run in a browser. Its program is in `page`; src/join.py puts the
// files into one, which is part of this program.

#include <string>
#include <string_view>

namespace ovid::view {

/// Without the data of a run.
extern const std::string_view kPage;

/// One file that needs no other. `data` is that of page_data.hpp, deflated.
std::string page_with(std::string_view data);

}  // namespace ovid::view
