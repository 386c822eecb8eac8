#include "bench/etcd_group.hpp"

#ifndef OVID_HAS_GRPC

namespace ovid::bench {

std::string why_no_etcd(const std::string&) {
  return "ovid-bench was built without gRPC (Debian: the package libgrpc++-dev)";
}

Commits commits_of_etcd(const std::string& program, const std::string&, const CommitPlan&,
                        Sessions) {
  throw BenchError(why_no_etcd(program));
}

}  // namespace ovid::bench

#else

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <thread>
#include <vector>

#include <fmt/format.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include "bench/asker.hpp"
#include "bench/boxes.hpp"
#include "bench/loopback.hpp"

namespace ovid::bench {
namespace {

constexpr int kMembers = 3;
constexpr std::chrono::milliseconds kElection{20};

// Requests and answers are so small that they are written and read here, in the encoding of
// Protocol Buffers (https://protobuf.dev/programming-guides/encoding/).

void append_varint(std::string& to, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) to += static_cast<char>(0x80 | (value & 0x7f));
  to += static_cast<char>(value);
}

std::uint64_t take_varint(std::string_view& from) {
  std::uint64_t value = 0;
  for (int shift = 0; !from.empty(); shift += 7) {
    const auto byte = static_cast<unsigned char>(from.front());
    from.remove_prefix(1);
    value |= std::uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) break;
  }
  return value;
}

/// A field of bytes.
void append_field(std::string& to, int number, std::string_view bytes) {
  append_varint(to, static_cast<std::uint64_t>(number) << 3 | 2);
  append_varint(to, bytes.size());
  to += bytes;
}

struct Field {
  std::uint64_t value = 0;
  std::string_view bytes{};
};

/// The field with this number of a message of numbers and bytes; zero if it is not there.
Field field(std::string_view message, std::uint64_t number) {
  while (!message.empty()) {
    const std::uint64_t tag = take_varint(message);
    Field found{take_varint(message)};
    if ((tag & 7) == 2) {
      found.bytes = message.substr(0, found.value);
      message.remove_prefix(found.bytes.size());
    }
    if (tag >> 3 == number) return found;
  }
  return {};
}

grpc::ByteBuffer buffer_of(const std::string& bytes) {
  const grpc::Slice slice(bytes);
  return {&slice, 1};
}

std::string text_of(const grpc::ByteBuffer& buffer) {
  std::vector<grpc::Slice> slices;
  std::string text;
  if (!buffer.Dump(&slices).ok()) return text;
  for (const grpc::Slice& each : slices)
    text.append(reinterpret_cast<const char*>(each.begin()), each.size());
  return text;
}

/// A call under way. Its address is its tag in the queue.
struct Call {
  int client = 0;
  grpc::ClientContext context{};
  grpc::ByteBuffer answer{};
  grpc::Status status{};
  std::unique_ptr<grpc::GenericClientAsyncResponseReader> reader{};
};

/// gRPC waits longer and longer before it connects again, and members are slow to start.
grpc::ChannelArguments connect_soon() {
  constexpr int kAgainMs = 100;
  grpc::ChannelArguments arguments;
  for (const char* each : {GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, GRPC_ARG_MIN_RECONNECT_BACKOFF_MS,
                           GRPC_ARG_MAX_RECONNECT_BACKOFF_MS})
    arguments.SetInt(each, kAgainMs);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);  // one connection per channel
  return arguments;
}

class EtcdMember {
 public:
  explicit EtcdMember(int port) : port_(port) { connect(); }

  /// Adds a connection. Clients are spread over all of them.
  void connect() {
    stubs_.emplace_back(grpc::CreateCustomChannel(box_at(port_), grpc::InsecureChannelCredentials(),
                                                  connect_soon()));
  }

  void call(int client, const std::string& method, const std::string& request) {
    auto call = std::make_unique<Call>();
    call->client = client;
    // Otherwise it fails at once, and gRPC gets no time to connect.
    call->context.set_wait_for_ready(true);
    grpc::GenericStub& stub = stubs_[static_cast<std::size_t>(client) % stubs_.size()];
    call->reader = stub.PrepareUnaryCall(&call->context, "/etcdserverpb." + method,
                                         buffer_of(request), &queue_);
    call->reader->StartCall();
    call->reader->Finish(&call->answer, &call->status, call.get());
    static_cast<void>(call.release());  // next() owns it
  }
  /// Waits for the end of any call.
  std::unique_ptr<Call> next() {
    void* tag = nullptr;
    bool ok = false;
    if (!queue_.Next(&tag, &ok)) throw BenchError("gRPC has shut down");
    return std::unique_ptr<Call>(static_cast<Call*>(tag));
  }
  /// Whether it is up and leads (StatusResponse: 1 header, with 2 member_id; 4 leader).
  bool leads() {
    call(0, "Maintenance/Status", "");
    const auto done = next();
    if (!done->status.ok()) return false;
    const std::string status = text_of(done->answer);
    const std::uint64_t leader = field(status, 4).value;
    return leader != 0 && leader == field(field(status, 1).bytes, 2).value;
  }

 private:
  int port_;
  std::vector<grpc::GenericStub> stubs_;
  grpc::CompletionQueue queue_;
};

/// PutRequest: 1 key, 2 value. RangeRequest: 1 key.
void load(const Channel& parent, int port, const CommitPlan& plan) {
  std::vector<std::unique_ptr<EtcdMember>> members;
  for (int i = 0; i < kMembers; ++i) members.push_back(std::make_unique<EtcdMember>(port + i));
  EtcdMember* leader = nullptr;
  for (const auto end = Clock::now() + kPatience; !leader;) {
    for (const auto& each : members)
      if (each->leads()) leader = each.get();
    if (Clock::now() > end) throw BenchError("etcd has no leader");
    if (!leader) std::this_thread::sleep_for(kElection);
  }
  const std::string value(kValueBytes, 'x');
  std::int64_t number = 0;
  const auto send = [&](int client, bool read) {
    std::string request;
    append_field(request, 1, plan.key(number++));
    if (!read) append_field(request, 2, value);
    leader->call(client, read ? "KV/Range" : "KV/Put", request);
  };
  const auto receive = [&] {
    const auto done = leader->next();
    if (!done->status.ok()) throw BenchError("etcd: " + done->status.error_message());
    return done->client;
  };
  for (int client = 1; client < plan.clients && !plan.multiplexed; ++client) leader->connect();
  // Opens every connection and writes every key.
  const int preloaded = std::max(plan.clients, static_cast<int>(plan.keys));
  for (int i = 0; i < preloaded; ++i) send(i, false);
  for (int i = 0; i < preloaded; ++i) receive();
  CommitLoad times(parent, plan);
  const auto ask = [&](int client) {
    times.asks(client);
    send(client, plan.reads);
  };
  for (int client = 0; client < plan.clients; ++client) ask(client);
  for (int client = receive(); times.answered(client); client = receive()) ask(client);
  parent.hear();
}

/// Options: https://etcd.io/docs/v3.4/op-guide/configuration/
std::vector<std::string> command(const std::string& program, const std::string& folder, int port,
                                 int member) {
  const auto url = [&](int at) { return "http://" + box_at(port + at); };
  std::string all;
  for (int i = 0; i < kMembers; ++i)
    all += fmt::format("{}m{}={}", i == 0 ? "" : ",", i, url(kMembers + i));
  const std::string peers = url(kMembers + member);
  return {program,
          "--name",
          fmt::format("m{}", member),
          "--data-dir",
          fmt::format("{}/m{}", folder, member),
          "--listen-client-urls",
          url(member),
          "--advertise-client-urls",
          url(member),
          "--listen-peer-urls",
          peers,
          "--initial-advertise-peer-urls",
          peers,
          "--initial-cluster",
          all,
          "--log-level",
          "error"};
}

}  // namespace

std::string why_no_etcd(const std::string& program) {
  return program.empty() ? "etcd not found in PATH (Debian package etcd-server)" : "";
}

Commits commits_of_etcd(const std::string& program, const std::string& folder,
                        const CommitPlan& plan, Sessions sessions) {
  const int port = free_ports(2 * kMembers);
  std::vector<Child> processes;
  processes.push_back(
      Child::run([=](const Channel& parent) { load(parent, port, plan); }, sessions));
  for (int i = 0; i < kMembers; ++i)
    processes.push_back(Child::run(command(program, folder, port, i), sessions));
  return hear_commits(processes.front(), processes);
}

}  // namespace ovid::bench

#endif
