#include "runtime/operator/requests.hpp"

namespace ovid::app::rpc {

Members Members::of(const cluster::Layout& layout) {
  if (layout.grid == 0) return {};
  Members members{layout.grid, layout.version, layout.spec.boxes, layout.earlier_files};
  members.files.push_back(layout.spec.file);
  return members;
}

std::string encode(Request request) {
  request.levels = cluster::kLevels;
  return cluster::encode(request);
}

std::string rejection(const std::string& error) {
  return cluster::encode(Response<Download>{.error = error});
}

}  // namespace ovid::app::rpc
