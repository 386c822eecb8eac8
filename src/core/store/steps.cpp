#include "core/store/steps.hpp"

#include "core/base/counted.hpp"
#include "core/base/match.hpp"

namespace ovid::store {

std::string text_of(const Step& step) {
  return std::visit(
      base::Match{
          [](const CreateFile& create) { return "create " + create.name; },
          [](const WriteBytes& write) {
            return "write " + base::counted(write.bytes.size() + write.zeros, "byte") + " at " +
                   std::to_string(write.offset) + " of " + write.name;
          },
          [](const SyncFile& sync) { return "sync " + sync.name; },
          [](const SyncFolder&) { return std::string("sync the directory"); },
          [](const RenameFile& rename) { return "rename " + rename.from + " to " + rename.to; },
          [](const RemoveFile& remove) { return "remove " + remove.name; }},
      step);
}

}  // namespace ovid::store
