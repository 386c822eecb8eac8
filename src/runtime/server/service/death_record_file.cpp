#include "runtime/server/service/death_record_file.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "platform/disk/descriptor.hpp"

namespace ovid::app {

std::shared_ptr<cluster::DeathRecord> map_death_record(const std::string& box_directory) {
  constexpr std::size_t kBytes = sizeof(cluster::DeathRecord);
  const disk::Descriptor file(
      open((box_directory + "/steps").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR));
  if (!file || posix_fallocate(file.number(), 0, kBytes) != 0) return nullptr;
  fchmod(file.number(), S_IRUSR | S_IWUSR);  // it may be left over
  void* const memory = mmap(nullptr, kBytes, PROT_READ | PROT_WRITE, MAP_SHARED, file.number(), 0);
  if (memory == MAP_FAILED) return nullptr;
  return {static_cast<cluster::DeathRecord*>(memory), [](cluster::DeathRecord* record) {
            cluster::Quarantine::forgive(*record);
            munmap(record, kBytes);
          }};
}

}  // namespace ovid::app
