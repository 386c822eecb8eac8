#pragma once
// The account of what happens in one node. Its readers: the log, the simulator's trace, checkers,
// tests.

#include <utility>
#include <vector>

#include "core/observe/event.hpp"
#include "core/observe/names.hpp"

namespace ovid::observe {

/// Called on the node's thread, when it happens, in order. Must not change the node, nor call the
/// stream.
class Reader {
 public:
  virtual ~Reader() = default;
  virtual void read(const Event& event) = 0;
};

/// Used on the node's thread, and outlives the node. Readers are borrowed.
class Stream {
 public:
  /// From now on the reader gets events of these kinds. With none, it is no longer a reader.
  void give(Reader& reader, Kinds kinds);

  /// Whether any reader wants events of this kind. Ask before making an event, so that what is not
  /// read costs this question only.
  template <typename E>
  bool wants() const {
    return wanted_.has<E>();
  }
  /// Gives the event to all readers that want it.
  template <typename E>
  void tell(E event) {
    if (wants<E>()) [[unlikely]]
      publish(std::move(event));
  }

  /// What readers call the nodes that events refer to.
  const Names& names() const { return names_; }
  void set_names(Names names) { names_ = std::move(names); }

 private:
  struct Subscription {
    Reader* reader;
    Kinds kinds;
  };

  /// Defined in stream.cpp for every kind of event: a variant of so many types takes long to
  /// compile, and everybody tells something.
  template <typename E>
  void publish(E event) const;

  Kinds wanted_;
  std::vector<Subscription> subscriptions_;
  Names names_;
};

}  // namespace ovid::observe
