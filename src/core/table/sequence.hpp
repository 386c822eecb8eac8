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

#include "ovid/base/bytes.hpp"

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
  /// Returns false to stop. Must not change the sequence.
  using Visitor = std::function<bool(Entry)>;

  Sequence() = default;
  explicit Sequence(const std::vector<Entry>& entries);

  std::size_t size() const { return root_.count; }
  std::size_t bytes() const { return bytes_; }

  Entry at(std::size_t rank) const;
  /// The rank of the first key that is not less than `key`. The smaller keys must precede it.
  std::size_t lower_bound(std::string_view key) const;
  /// Visits the ranks [first, end), from the last one if `reverse`.
  void visit(std::size_t first, std::size_t end, bool reverse, const Visitor& visitor) const;

  void insert(std::size_t rank, Entry entry);
  void replace(std::size_t rank, Entry entry);
  void erase(std::size_t first, std::size_t end);

  /// Appends the pages, in order and without copying them.
  void share_pages(base::Rope& pieces) const { share_pages(root_, pieces); }
  /// Adds a page after the last entry. Throws std::runtime_error if it is malformed.
  void load_page(std::string_view bytes);

 private:
  struct Node {
    std::vector<Node>& children() const { return *static_cast<std::vector<Node>*>(owned.get()); }

    std::shared_ptr<void> owned{};  // a leaf's page, or the children
    std::string_view page{};        // the first one in this subtree
    std::uint64_t prefix = 0;       // of its first key, so that a search seldom reads the page
    std::size_t count = 0;          // of entries; 0 only in an empty root
    std::uint8_t height = 0;        // 0 for a leaf
  };
  using Nodes = std::vector<Node>;

  static Node make_leaf(std::initializer_list<std::string_view> parts, std::size_t count);
  static Node make_branch(Nodes children);
  static void summarize(Node& branch);
  static void divide(Node leaf, Nodes& leaves);
  static void rebalance(Nodes& siblings, std::size_t index);
  static void replace_below(Node& branch, std::size_t rank, Nodes& leaves);
  static void share_pages(const Node& node, base::Rope& pieces);

  /// The leaf that holds `rank`, which becomes relative to it. The last one for size().
  const Node& find_leaf(std::size_t& rank) const;
  /// Replaces the leaf that holds `rank`.
  void replace_leaf(std::size_t rank, Nodes leaves);
  /// Within one page, replaces up to `removed` entries by `added`. Returns how many it removed.
  std::size_t splice(std::size_t rank, std::size_t removed, const Entry* added);
  /// Joins the pages before and after `rank` if they are small.
  void join_at(std::size_t rank);

  Node root_;
  std::size_t bytes_ = 0;
};

}  // namespace ovid::table
