#pragma once
// Files with recordings (record/format.hpp). Every failed call of the system is a std::system_error
// whose text names the file.

#include <string>
#include <string_view>
#include <vector>

#include "platform/disk/folder.hpp"

namespace ovid::disk {

struct Recording {
  std::string path;
  Descriptor file;
};

/// Makes the file. One that exists is replaced; whoever still writes to it is not disturbed.
Recording make_recording(const std::string& path);
/// The first of <folder>/<name>-1.ovr, <name>-2.ovr ... that does not exist. Makes the folder too.
Recording make_next_recording(const std::string& folder, const std::string& name);

/// Writes behind what is there.
void append(const Recording& recording, std::string_view bytes);

/// The contents of these files; for a folder, of all recordings in it. Names are whole paths.
std::vector<FileBytes> read_recordings(const std::vector<std::string>& paths);

}  // namespace ovid::disk
