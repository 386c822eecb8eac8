#include "runtime/workers/direct_worker.hpp"

#include <memory>
#include <utility>

#include "platform/zeromq/now.hpp"

namespace ovid::workers {

DirectWorker::DirectWorker(WorkerProcess::Setup setup)
    : setup_(std::move(setup)),
      queue_({.launch =
                  [this](base::Time now) {
                    auto process = std::make_unique<WorkerProcess>(setup_, nullptr, now);
                    process_ = process.get();
                    return process;
                  },
              .send =
                  [this](RequestQueue::Id id, HandlerProcess& /*process*/) {
                    process_->request(
                        *request_,
                        [this, id](nlohmann::json& reply) {
                          queue_.answered(id, net::now());
                          reply_ = std::move(reply);
                        },
                        *on_read_);
                  },
              .fail =
                  [this](RequestQueue::Id /*id*/, const RequestQueue::Failure& failure) {
                    if (failure.kind != RequestQueue::Failure::Kind::Obstacle)
                      reply_ = {{"error", failure.text}};
                  },
              .log = setup_.log}) {}

nlohmann::json DirectWorker::ask(const nlohmann::json& request,
                                 const WorkerProcess::OnRead& on_read) {
  request_ = &request;
  on_read_ = &on_read;
  queue_.add(1, setup_.program.handler_deadline);
  queue_.dispatch(net::now());
  while (!queue_.empty()) {
    const base::Time now = net::now();
    if (const base::Time next = queue_.deadline(); now >= next)
      queue_.work(now);
    else
      queue_.process()->wait(next - now);
  }
  return std::exchange(reply_, nullptr);
}

}  // namespace ovid::workers
