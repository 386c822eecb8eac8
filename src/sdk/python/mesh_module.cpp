// The extension module ovid._mesh, which ovid/mesh.py wraps and ovid/_mesh.pyi describes. No thread
// of a node takes the GIL, so a busy interpreter delays no heartbeat.

// Shares no state of pybind11 with other modules. In a wheel, each has a libstdc++ of its own.
#define PYBIND11_COMPILER_TYPE "_ovid_mesh"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <condition_variable>
#include <deque>
#include <exception>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include <pybind11/pybind11.h>
#include <pybind11/stl.h>
#include <unistd.h>

#include "ovid/mesh.hpp"
#include "platform/zeromq/blocked_signals.hpp"
#include "sdk/mesh/blocking_node.hpp"

namespace ovid::python {
namespace {

namespace py = pybind11;
using ThreadId = unsigned long;  // as in threading.get_ident()

/// While the interpreter exits, Python ends a daemon thread that asks for the GIL by unwinding its
/// stack, where destructors would then run without the GIL. Such a thread sleeps here instead.
void take_gil(PyThreadState* state) {
  try {
    PyEval_RestoreThread(state);
  } catch (...) {
    for (;;) pause();
  }
}

/// Also throws the Python exception that a signal handler has left meanwhile.
template <typename Work>
void without_gil(const Work& work) {
  PyThreadState* const state = PyEval_SaveThread();
  std::exception_ptr error;
  try {
    work();
  } catch (...) {
    error = std::current_exception();
  }
  take_gil(state);
  if (PyErr_Occurred() != nullptr) throw py::error_already_set();
  if (error) std::rethrow_exception(error);
}

/// Python runs signal handlers only on its main thread. A handler's exception stays in the state of
/// that thread, where without_gil() finds it.
void run_signal_handlers(ThreadId main_thread) {
  if (PyThread_get_thread_ident() != main_thread) return;
  const py::gil_scoped_acquire gil;
  if (PyErr_Occurred() != nullptr || PyErr_CheckSignals() != 0)
    throw std::runtime_error("interrupted");
}

/// The lookup of the node's host may take long, so another thread waits for it. If `check` throws,
/// that thread closes the node as soon as it has started.
std::unique_ptr<mesh::BlockingNode> start(const mesh::Options& options,
                                          const mesh::BlockingNode::InterruptCheck& check) {
  constexpr std::chrono::milliseconds kCheckInterval{50};
  std::packaged_task task([=] { return std::make_unique<mesh::BlockingNode>(options, check); });
  auto node = task.get_future();
  {
    const net::BlockedSignals blocked;
    std::thread(std::move(task)).detach();
  }
  while (node.wait_for(kCheckInterval) != std::future_status::ready) check();
  return node.get();
}

/// Unlike the errors of pybind11, these name the argument and quote no key.
template <typename Value>
Value cast(py::handle value, const std::string& name, const std::string& expected) {
  try {
    return value.cast<Value>();
  } catch (const py::cast_error&) {
    if (std::is_arithmetic_v<Value> && PyLong_Check(value.ptr()))
      throw py::value_error(name + " " + std::string(py::str(value)) + " is out of range");
    throw py::type_error("invalid " + name + " of type " + Py_TYPE(value.ptr())->tp_name +
                         "; expected " + expected);
  }
}

int peer_of(py::handle peer) {
  return cast<int>(peer, "peer", "an int");
}

mesh::Timeout duration_of(py::handle value, const std::string& name) {
  constexpr double kSecondsMax = 1e9;  // It stands for infinity, and overflows no clock.
  const auto seconds = cast<double>(value, name, "a number of seconds");
  if (std::isnan(seconds)) throw py::value_error(name + " is NaN; expected a number of seconds");
  return mesh::Timeout(std::clamp(seconds, -kSecondsMax, kSecondsMax));
}

std::optional<mesh::Timeout> timeout_of(py::handle value) {
  return value.is_none() ? std::nullopt : std::optional(duration_of(value, "timeout"));
}

mesh::Options options_of(const py::dict& given) {
  const auto read = [&]<typename Value>(Value& option, const char* name, const char* expected) {
    option = cast<Value>(given[name], name, expected);
  };
  const auto read_duration = [&](std::chrono::milliseconds& option, const char* name) {
    const mesh::Timeout exact = duration_of(given[name], name);
    option = std::chrono::round<std::chrono::milliseconds>(exact);
    if (option.count() == 0 && exact.count() != 0)  // Zero would select a default.
      option = std::chrono::milliseconds(exact.count() < 0 ? -1 : 1);
  };
  mesh::Options options;
  read(options.id, "id", "an int");
  read(options.nodes, "nodes", "an int");
  read(options.host, "host", "a str");
  read(options.base_port, "base_port", "an int");
  read(options.peers, "peers", "a dict from int to str");
  read(options.bind, "bind", "a str");
  read(options.grid, "grid", "a str");
  read_duration(options.silence, "silence");
  read_duration(options.silence_max, "silence_max");
  read_duration(options.linger, "linger");
  read(options.outbox_bytes_max, "outbox_bytes_max", "an int");
  read(options.inbox_bytes_max, "inbox_bytes_max", "an int");
  read(options.secret_key, "secret_key", "a str");
  read(options.public_keys, "public_keys", "a list of str");
  read(options.feed, "feed", "a bool or None");
  read(options.message_bytes_max, "message_bytes_max", "an int");
  read(options.seeds, "seeds", "a list of str");
  return options;
}

/// A text may quote what a peer has sent, which need not be UTF-8.
py::object text_of(const std::string& text) {
  return py::bytes(text).attr("decode")("utf-8", "backslashreplace");
}

py::tuple fields_of(const mesh::Message& message) {
  return py::make_tuple(message.from, py::bytes(message.bytes));
}

py::tuple fields_of(const mesh::PeerUp& up) {
  return py::make_tuple(up.peer);
}

py::tuple fields_of(const mesh::PeerDown& down) {
  return py::make_tuple(down.peer, text_of(down.reason), down.unconfirmed, down.skipped);
}

/// Borrows the memory of a bytes-like object, which cannot be resized meanwhile.
class Buffer {
 public:
  explicit Buffer(py::handle object) {
    if (PyObject_GetBuffer(object.ptr(), &view_, PyBUF_SIMPLE) != 0) throw py::error_already_set();
  }
  ~Buffer() { PyBuffer_Release(&view_); }
  Buffer(const Buffer&) = delete;
  Buffer& operator=(const Buffer&) = delete;

  std::string_view bytes() const {
    return {static_cast<const char*>(view_.buf), static_cast<std::size_t>(view_.len)};
  }

 private:
  Py_buffer view_{};
};

/// Carries the log from a node's threads to those of Python. When full, it drops its oldest line.
class LogQueue {
 public:
  explicit LogQueue(std::size_t lines_max) : lines_max_(lines_max) {}

  void push(std::string_view line) {
    const std::lock_guard lock(mutex_);
    lines_.emplace_back(line);
    if (lines_.size() > lines_max_) {
      lines_.pop_front();
      ++dropped_;
    }
    changed_.notify_all();
  }

  py::object pop() {
    std::unique_lock lock(mutex_);
    if (lines_.empty()) return py::none();
    const std::string line = std::move(lines_.front());
    lines_.pop_front();
    const std::size_t dropped = std::exchange(dropped_, 0);
    lock.unlock();  // An allocation in Python may run a finalizer that closes the node.
    return py::make_tuple(dropped, text_of(line));
  }

  bool wait() {
    bool has_line = false;
    without_gil([&] {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [this] { return is_closed_ || !lines_.empty(); });
      has_line = !lines_.empty();
    });
    return has_line;
  }

  void close() {
    const std::lock_guard lock(mutex_);
    is_closed_ = true;
    changed_.notify_all();
  }

 private:
  const std::size_t lines_max_;
  std::mutex mutex_;  // Its holder never waits for the GIL.
  std::condition_variable changed_;
  std::deque<std::string> lines_;
  std::size_t dropped_ = 0;  // The lines that preceded the first of `lines_`.
  bool is_closed_ = false;
};

/// Any Python thread may call any member, with the GIL.
class MeshNode {
 public:
  MeshNode(const py::dict& given, const std::shared_ptr<LogQueue>& log, ThreadId main_thread) {
    mesh::Options options = options_of(given);
    if (log) options.log = [log](std::string_view line) { log->push(line); };
    without_gil([&] { node_ = start(options, [=] { run_signal_handlers(main_thread); }); });
  }
  ~MeshNode() {
    // A forked child leaks the node, and with it the log's queue, whose lock may be taken.
    if (is_inherited()) std::ignore = node_.release();
  }
  MeshNode(const MeshNode&) = delete;
  MeshNode& operator=(const MeshNode&) = delete;

  int send(py::handle peer, py::handle bytes, py::handle timeout) {
    const Buffer buffer(bytes);
    return static_cast<int>(
        call(&mesh::BlockingNode::send, peer_of(peer), buffer.bytes(), timeout_of(timeout)));
  }

  int multicast(py::handle peers, py::handle bytes, py::handle timeout) {
    std::vector<int> ids;
    for (const py::handle peer : peers) ids.push_back(peer_of(peer));
    const Buffer buffer(bytes);
    return static_cast<int>(
        call(&mesh::BlockingNode::multicast, ids, buffer.bytes(), timeout_of(timeout)));
  }

  int broadcast(py::handle bytes, py::handle timeout) {
    const Buffer buffer(bytes);
    return static_cast<int>(
        call(&mesh::BlockingNode::broadcast, buffer.bytes(), timeout_of(timeout)));
  }

  py::object receive(py::handle timeout) {
    const auto event = call(&mesh::BlockingNode::receive, timeout_of(timeout));
    if (!event) return py::none();
    return py::make_tuple(event->index(),
                          std::visit([](const auto& each) { return fields_of(each); }, *event));
  }

  bool flush(py::handle timeout) { return call(&mesh::BlockingNode::flush, timeout_of(timeout)); }

  bool wait_for_peers(py::handle count, py::handle timeout) {
    return call(&mesh::BlockingNode::wait_for_peers, cast<std::size_t>(count, "count", "an int"),
                timeout_of(timeout));
  }

  std::vector<int> alive() { return call(&mesh::BlockingNode::alive); }

  py::tuple status(py::handle peer) {
    const mesh::PeerStatus status = call(&mesh::BlockingNode::status, peer_of(peer));
    return py::make_tuple(status.up, text_of(status.address), status.unconfirmed,
                          status.unconfirmed_bytes, status.sent, status.received,
                          status.round_trip.count(), text_of(status.reason));
  }

  void disconnect(py::handle peer, py::handle pause) {
    run([&, id = peer_of(peer), time = duration_of(pause, "pause")] {
      node_->disconnect(id, time);
    });
  }

  void close() {
    run([this] { node_->close(); });
  }

  int descriptor() { return call(&mesh::BlockingNode::descriptor); }
  bool is_inherited() const { return node_->is_inherited(); }
  void end_other_threads() { exiting_thread_ = PyThread_get_thread_ident(); }

 private:
  template <typename Member, typename... Arguments>
  std::invoke_result_t<Member, mesh::BlockingNode&, Arguments...> call(
      Member member, const Arguments&... arguments) {
    decltype(call(member, arguments...)) result{};
    run([&] { result = ((*node_).*member)(arguments...); });
    return result;
  }

  template <typename Work>
  void run(const Work& work) {
    if (is_inherited())
      throw std::runtime_error(
          "this node belongs to the parent process; a forked child must create its own");
    try {
      without_gil(work);
    } catch (const mesh::Closed&) {
      exit_if_daemon();
      throw;
    }
    exit_if_daemon();
  }

  /// SystemExit ends a thread silently. Python aborts if it exits while a daemon thread prints,
  /// for example the traceback of Closed.
  void exit_if_daemon() const {
    if (!exiting_thread_ || *exiting_thread_ == PyThread_get_thread_ident()) return;
    PyErr_SetNone(PyExc_SystemExit);
    throw py::error_already_set();
  }

  std::optional<ThreadId> exiting_thread_;
  std::unique_ptr<mesh::BlockingNode> node_;
};

template <typename Error>
void define_error(py::module_& module, const char* name, const char* documentation) {
  const py::handle type = py::register_exception<Error>(module, name, PyExc_RuntimeError);
  type.attr("__module__") = "ovid.mesh";
  type.attr("__doc__") = documentation;
}

void define_mesh(py::module_& module) {
  module.attr("MESSAGE_BYTES_MAX") = mesh::kMessageBytesMax;
  module.attr("CLOSED") = mesh::kClosed;
  define_error<mesh::Closed>(module, "Closed",
                             "The sends and `receive` raise this once the node is closed.");
  define_error<mesh::Deadlock>(
      module, "Deadlock",
      "A send without a timeout has waited for 10 s while its own node's inbox was full and "
      "unread, and the peer confirmed nothing. Nothing was queued.");
  module.def("generate_key_pair", [] {
    const mesh::KeyPair pair = mesh::generate_key_pair();
    return py::make_tuple(pair.public_key, pair.secret_key);
  });
  py::class_<LogQueue, std::shared_ptr<LogQueue>>(module, "LogQueue")
      .def(py::init<std::size_t>())
      .def("pop", &LogQueue::pop)
      .def("wait", &LogQueue::wait)
      .def("close", &LogQueue::close);
  py::class_<MeshNode>(module, "Node")
      .def(py::init<const py::dict&, const std::shared_ptr<LogQueue>&, ThreadId>())
      .def("send", &MeshNode::send)
      .def("multicast", &MeshNode::multicast)
      .def("broadcast", &MeshNode::broadcast)
      .def("receive", &MeshNode::receive)
      .def("flush", &MeshNode::flush)
      .def("wait_for_peers", &MeshNode::wait_for_peers)
      .def("alive", &MeshNode::alive)
      .def("status", &MeshNode::status)
      .def("disconnect", &MeshNode::disconnect)
      .def("close", &MeshNode::close)
      .def("descriptor", &MeshNode::descriptor)
      .def("is_inherited", &MeshNode::is_inherited)
      .def("end_other_threads", &MeshNode::end_other_threads);
}

}  // namespace
}  // namespace ovid::python

PYBIND11_MODULE(_mesh, module) {
  ovid::python::define_mesh(module);
}
