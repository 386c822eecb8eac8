#pragma once

// The container under tables and the store's collections: a counted B+ tree whose leaves are
// small immutable pages. Copies share their nodes until one of them changes, and a snapshot shares
// the pages, so their layout is a stored format:
//
//   page  = %x02 1*entry
//   entry = key-size value-size key value    ; the sizes in LEB128
//
// The division into pages depends only on the edits, never on the shape of the tree above them,
// which changes when the pages are reloaded.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string_view>
#include <vector>

#include "core/base/piece_stream.hpp"

namespace ovid::table {

/// Entries, addressed by rank. Copying takes constant time, and an access or edit logarithmic time.
/// The views that it returns are valid until the next change, and may be passed to that change.
class Sequence {
 public:
  static constexpr char kPageTag = '\2';
  /// What bytes() counts for each entry, besides its key and value.
  static constexpr std::size_t kEntryBytes = 8;

  struct Entry {
    std::string_view key{};
    std::string_view value{};
  };
  /// Describes some entries as size() and bytes() do.
  struct Extent {
    std::size_t count = 0;
    std::size_t bytes = 0;
  };
  /// Returns false to stop. Must not change the sequence.
  using Visitor = std::function<bool(Entry)>;

  Sequence() = default;
  explicit Sequence(const std::vector<Entry>& entries);

  std::size_t size() const { return root_.count; }
  std::size_t bytes() const { return root_.bytes; }
  /// Returns the total size of the pages.
  std::size_t page_bytes() const { return root_.page_bytes; }

  Entry at(std::size_t rank) const;
  /// The rank of the first key that is not less than `key`. The smaller keys must precede it.
  std::size_t lower_bound(std::string_view key) const;
  /// Visits the ranks [first, end), from the last one if `reverse`.
  void visit(std::size_t first, std::size_t end, bool reverse, const Visitor& visitor) const;

  void insert(std::size_t rank, Entry entry);
  void replace(std::size_t rank, Entry entry);
  /// Takes logarithmic time, apart from freeing the pages that no copy shares.
  void erase(std::size_t first, std::size_t end);

  /// Yields the pages as they are now, in order and without copying them.
  base::PieceStream stream() const;
  /// Returns an empty view unless there is exactly one page.
  std::string_view only_page() const { return root_.height == 0 ? root_.page : ""; }
  /// Adds a page after the last entry. Throws std::runtime_error if it is malformed.
  void load_page(std::string_view bytes);

  // The following functions work on encoded entries, which are a page without its tag.

  /// Throws std::runtime_error if the entries are malformed.
  static Extent measure(std::string_view entries);
  /// Concatenates the parts into one page. They must be well-formed and have this extent.
  static Sequence of_page(std::initializer_list<std::string_view> parts, Extent extent);
  /// Decodes a well-formed entry, and advances the pointer.
  static Entry take_entry(const char*& at);
  /// Begins an entry. Returns where its key and value must follow.
  static char* write_sizes(char* to, std::size_t key_size, std::size_t value_size);

 private:
  struct Node {
    std::vector<Node>& children() const { return *static_cast<std::vector<Node>*>(owned.get()); }

    std::shared_ptr<void> owned{};  // a leaf's page, or the children
    std::string_view page{};        // the first one in this subtree
    std::uint64_t prefix = 0;       // of its first key, so that a search seldom reads the page
    std::size_t count = 0;          // of entries; 0 only in an empty root
    std::size_t bytes = 0;
    std::size_t page_bytes = 0;
    std::uint8_t height = 0;  // 0 for a leaf
  };
  using Nodes = std::vector<Node>;

  static Node make_leaf(std::initializer_list<std::string_view> parts, Extent extent);
  static Node make_branch(Nodes children);
  static void summarize(Node& branch);
  static void divide(Node leaf, Nodes& leaves);
  static void rebalance(Nodes& siblings, std::size_t index);
  static void replace_below(Node& branch, std::size_t rank, Nodes& leaves);
  /// Removes the largest subtree that begins at `rank` and has at most `limit` entries. Returns how
  /// many it had.
  static std::size_t remove_below(Node& branch, std::size_t rank, std::size_t limit);

  /// The leaf that holds `rank`, which becomes relative to it. The last one for size().
  const Node& find_leaf(std::size_t& rank) const;
  /// Replaces the leaf that holds `rank`.
  void replace_leaf(std::size_t rank, Nodes leaves);
  /// Removes the pages that lie wholly within the ranks. Returns how many entries they had.
  std::size_t remove_pages(std::size_t first, std::size_t end);
  /// Within one page, replaces up to `removed` entries by `added`. Returns how many it removed.
  std::size_t splice(std::size_t rank, std::size_t removed, const Entry* added);
  /// Joins the pages before and after `rank` if they are small.
  void join_at(std::size_t rank);

  Node root_;
};

}  // namespace ovid::table
