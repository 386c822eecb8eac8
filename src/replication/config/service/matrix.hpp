#pragma once
// Draws the parts of a service with a column for each box.

#include <map>
#include <string>
#include <vector>

namespace ovid::config {

struct MatrixRow {
  std::string name;                           ///< needed only if an arrow leads to it
  std::map<std::string, std::string> cells;   ///< labels by box
  std::string leader;                         ///< the box whose cell is highlighted; may be empty
  std::map<std::string, std::string> arrows;  ///< labels by the name of another row
};

/// An SVG image. Arrows lead down on the right, and up on the left.
std::string draw_matrix(const std::vector<std::string>& boxes, const std::vector<MatrixRow>& rows);

}  // namespace ovid::config
