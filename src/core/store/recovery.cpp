#include "core/store/recovery.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "core/store/reading.hpp"

namespace ovid::store {

namespace {

/// Writes a segment that replaces the file of this name only when it is complete. The mark is
/// rewritten first, because a failed sync may have left it unreadable on the disk, and is advanced
/// only when the segment is durable.
Plan write_segment(std::span<const File> files, const SegmentHeader& header,
                   std::string_view values, const Settings& settings, Contents& contents) {
  const std::optional<Mark> mark = mark_in(files);
  Plan plan = create_mark(mark.value_or(Mark()));
  if (!mark || *mark == Mark()) plan.push_back(SyncFolder{});  // a segment never exists without it
  const std::string name = new_file_name(header.segment);
  std::string bytes = encode(header).append(values);
  const std::size_t zeros = zeros_ahead(settings, bytes.size());
  contents.last_file_bytes = bytes.size() + zeros;
  plan.push_back(CreateFile{name});
  plan.push_back(WriteBytes{name, 0, std::move(bytes), zeros});
  plan.insert(plan.end(),
              {SyncFile{name}, RenameFile{name, file_name(header.segment)}, SyncFolder{},
               write_mark({header.segment, header.complete, header.salt}, false)});
  return plan;
}

/// Files that a crash has left: not complete, or not needed any more.
void remove_leftovers(std::span<const File> files, std::uint64_t first, std::uint64_t last,
                      Plan& plan) {
  for (const File& file : files) {
    const auto segment = segment_of(file.name);
    const auto new_segment = segment_of_new(file.name);
    if ((segment && *segment < first) || (new_segment && *new_segment != last))
      plan.push_back(RemoveFile{file.name});
  }
}

Opened make(const Identity& identity, std::span<const File> files, const Settings& settings,
            std::uint64_t salt) {
  const SegmentHeader header{.identity = identity, .segment = 1, .needed = 1, .salt = salt};
  Contents contents{.identity = identity, .last_salt = salt};
  Plan plan = write_segment(files, header, {}, settings, contents);
  remove_leftovers(files, header.needed, header.segment, plan);
  Log log(contents, settings, salt);
  return {std::move(contents), std::move(plan), std::move(log)};
}

}  // namespace

bool has_store(std::span<const File> files) {
  return std::ranges::any_of(files, [](const File& file) {
    return segment_of(file.name) || (file.name == kMarkFile && decode_mark(file.bytes) != Mark());
  });
}

std::optional<Mark> mark_in(std::span<const File> files) {
  const auto file = std::ranges::find(files, kMarkFile, &File::name);
  return file == files.end() ? std::nullopt : decode_mark(file->bytes);
}

std::variant<Contents, Refusal> read(std::span<const File> files) {
  Reading reading(files);
  if (auto refusal = reading.run()) return *std::move(refusal);
  return reading.contents();
}

std::variant<Opened, Refusal> open(const Identity& identity, std::span<const File> files,
                                   const Settings& settings, std::uint64_t salt) {
  if (!has_store(files)) return make(identity, files, settings, salt);
  Reading reading(files);
  if (auto refusal = reading.run()) return *std::move(refusal);
  Contents contents = reading.contents();
  if (contents.identity != identity)
    return Refusal{
        "the store belongs to " + text_of(contents.identity) + ", not to " + text_of(identity),
        false};

  const Reading::Part& last = reading.last();
  SegmentHeader header = last.header;
  header.complete = contents.last.transaction;
  const std::size_t begin = encoded_bytes(header);
  Plan plan = write_segment(files, header, files[last.file].bytes.substr(begin, last.end - begin),
                            settings, contents);
  if (const auto& mark = reading.unmarked()) {
    plan.push_back(*mark);
    plan.push_back(SyncFile{mark->name});
  }
  remove_leftovers(files, header.needed, header.segment, plan);
  Log log(contents, settings, salt);
  return Opened{std::move(contents), std::move(plan), std::move(log)};
}

/// Writes the next segment, which needs no earlier one: its rename is the commit point.
Plan replace(std::span<const File> files, const Identity& identity,
             const std::map<AgentNumber, AgentValues>& agents, std::uint64_t salt) {
  std::uint64_t next = 1;
  for (const File& file : files) next = std::max(next, segment_of(file.name).value_or(0) + 1);
  Contents empty{.identity = identity, .segments = Segments(next), .last_salt = salt};
  Log log(empty, {}, salt);
  for (const auto& [agent, values] : agents) {
    if (values.checkpoint) log.checkpoint(agent, values.checkpoint->bytes);
    for (const Value& value : values.appended) log.append(agent, value.bytes);
  }
  SegmentHeader header{.identity = identity, .segment = next, .needed = next, .salt = salt};
  std::string transaction;
  if (log.has_pending()) {
    header.complete = 1;
    transaction = std::move(std::get<WriteBytes>(log.seal().front()).bytes);
  }
  Plan plan = write_segment(files, header, transaction, {}, empty);
  plan.push_back(SyncFile{kMarkFile});
  remove_leftovers(files, next, next, plan);
  return plan;
}

}  // namespace ovid::store
