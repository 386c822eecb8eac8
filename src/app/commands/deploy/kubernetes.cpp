#include "app/commands/deploy/kubernetes.hpp"

#include <cctype>
#include <cstddef>
#include <sstream>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <toml++/toml.h>

#include "core/base/cannot_start.hpp"
#include "drivers/net/resolver.hpp"
#include "ovid/agent/state.hpp"
#include "server/security/credentials.hpp"

namespace ovid::app {
namespace {

constexpr const char* kObjectHeader = R"(---
apiVersion: {}
kind: {}
metadata:
  name: "{}"
  labels: {{{}}}
)";

constexpr const char* kHeadlessService = R"(spec:
  clusterIP: None
  # No pod becomes ready before all of them have found each other.
  publishNotReadyAddresses: true
  selector: {{{}}}
)";

constexpr const char* kGatewayService = R"(spec:
  selector: {{{}}}
  ports:
    - {{port: {}, targetPort: {}}}
)";

constexpr const char* kDisruptionBudget = R"(spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{{}}}
)";

constexpr const char* kStatefulSet = R"(spec:
  serviceName: "{name}"
  replicas: 1
  podManagementPolicy: Parallel
  # A rolling update would restart the StatefulSets of all boxes at once.
  updateStrategy: {{type: OnDelete}}
  selector:
    matchLabels: {{{labels}, box: "{box}"}}
  template:
    metadata:
      labels: {{{labels}, box: "{box}"}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The probes must not depend on DNS.
      hostAliases:
        - {{ip: 127.0.0.1, hostnames: ["{host}"]}}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{{labels}}}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {{type: RuntimeDefault}}
      containers:
        - name: ovid
          image: {image}
          imagePullPolicy: IfNotPresent
          command: [ovid, run, /etc/ovid/service.toml, "{box}", --data, /var/lib/ovid]
          ports:
            - {{name: mesh, containerPort: {port}}}{ports}
          resources:
            requests: {{cpu: 250m, memory: 256Mi}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {{drop: [ALL]}}
          startupProbe:
            exec:
              command: [{status}, --probe, live]
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 300
          # Succeeds without a quorum.
          livenessProbe:
            exec:
              command: [{status}, --probe, live]
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            exec:
              command: [{status}, --probe, ready]
            periodSeconds: 5
            timeoutSeconds: 10
          volumeMounts:
            - {{name: config, mountPath: /etc/ovid, readOnly: true}}
            - {{name: data, mountPath: /var/lib/ovid}}
            - {{name: tmp, mountPath: /tmp}}
      volumes:
        - {{name: tmp, emptyDir: {{}}}}
        - name: config
          projected:
            defaultMode: 0440
            sources:
              - configMap: {{name: "{name}"}}
              - secret:
                  name: "{name}-{box}"
                  items: [{items}]
  volumeClaimTemplates:
    - metadata: {{name: data}}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {{storage: {volume}Gi}}
)";

/// A JSON string is also a YAML string.
std::string yaml_string(const std::string& text, const std::string& what) {
  try {
    return nlohmann::json(text).dump();
  } catch (const nlohmann::json::type_error&) {
    throw base::CannotStart(what + " is not valid UTF-8");
  }
}

std::string yaml_block(const std::string& text) {
  std::string block = "|\n";
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);)
    block += line.empty() ? "\n" : fmt::format("    {}\n", line);
  return block;
}

/// A StatefulSet appends 11 characters to its name in a label of at most 63.
void require_object_name(const std::string& name) {
  constexpr std::size_t kLengthMax = 52;
  if (name.size() > kLengthMax || name.front() < 'a' || name.back() == '-' ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != std::string::npos)
    throw base::CannotStart(fmt::format(
        "{} is not a valid name in Kubernetes; expected at most {} lowercase letters, digits and "
        "inner hyphens, starting with a letter",
        name, kLengthMax));
}

std::string labels_of(const config::Configuration& service) {
  return fmt::format(R"(app.kubernetes.io/name: ovid, app.kubernetes.io/instance: "{}")",
                     service.name);
}

std::string object_header(const config::Configuration& service, const char* version,
                          const char* kind, const std::string& part = "") {
  return fmt::format(kObjectHeader, version, kind,
                     part.empty() ? service.name : service.name + "-" + part, labels_of(service));
}

/// Null unless other pods can reach the gateway at this box.
const config::Endpoint* exposed_at(const config::Gateway& gateway, const std::string& box) {
  const auto found = gateway.listen.find(box);
  if (found == gateway.listen.end() || net::is_loopback_host(found->second.host)) return nullptr;
  return &found->second;
}

/// At most 15 characters, and unaffected by other gateways, since pods outlive their manifests.
std::string port_name(const config::Gateway& gateway) {
  return fmt::format("{}-{}", gateway.protocol, agent::hash_slot(gateway.name));
}

std::string shared_objects(const config::Configuration& service) {
  const std::string labels = labels_of(service);
  std::string text = object_header(service, "v1", "ConfigMap");
  text += "data:\n  service.toml: " + yaml_block(service.text);
  text += object_header(service, "v1", "Service") + fmt::format(kHeadlessService, labels);
  for (const config::Gateway& gateway : service.gateways)
    for (const config::Box& box : service.boxes)
      if (const config::Endpoint* endpoint = exposed_at(gateway, box.name)) {
        text += object_header(service, "v1", "Service", gateway.name);
        text += fmt::format(kGatewayService, labels, endpoint->port, port_name(gateway));
        break;
      }
  return text + object_header(service, "policy/v1", "PodDisruptionBudget") +
         fmt::format(kDisruptionBudget, labels);
}

std::string gateway_ports(const config::Configuration& service, const std::string& box) {
  std::string ports;
  for (const config::Gateway& gateway : service.gateways)
    if (const config::Endpoint* endpoint = exposed_at(gateway, box))
      ports += fmt::format("\n            - {{name: {}, containerPort: {}}}", port_name(gateway),
                           endpoint->port);
  return ports;
}

/// A valid key of a Secret, and a different one for each path.
std::string secret_entry(const std::string& path) {
  std::string entry;
  for (const unsigned char each : std::vector<unsigned char>(path.begin(), path.end()))
    entry += std::isalnum(each) != 0 || each == '.' || each == '-'
                 ? std::string(1, static_cast<char>(each))
                 : fmt::format("_{:02x}", each);
  return entry;
}

}  // namespace

std::string with_pod_addresses(const config::Configuration& service) {
  require_object_name(service.name);
  toml::table file = toml::parse(service.text);
  auto& boxes = file["boxes"].ref<toml::table>();
  for (const config::Box& box : service.boxes) {
    require_object_name(service.name + "-" + box.name);
    if (!boxes[box.name].is_table()) boxes.insert_or_assign(box.name, toml::table{});
    auto& entry = boxes[box.name].ref<toml::table>();
    entry.insert_or_assign("address",
                           fmt::format("{0}-{1}-0.{0}:{2}", service.name, box.name, box.port));
    entry.insert_or_assign("bind", "0.0.0.0");
  }
  for (const config::Gateway& gateway : service.gateways)
    for (const config::Box& box : service.boxes)
      if (const config::Endpoint* endpoint = exposed_at(gateway, box.name)) {
        require_object_name(service.name + "-" + gateway.name);
        file["gateways"][gateway.name]["listen"].ref<toml::table>().insert_or_assign(
            box.name, fmt::format("0.0.0.0:{}", endpoint->port));
      }
  std::ostringstream text;
  text << toml::toml_formatter(file, toml::format_flags::none) << '\n';  // printable ASCII
  return text.str();
}

DeployedFiles kubernetes_files(const Deployment& deployment, const std::string& image,
                               int volume_gib) {
  const config::Configuration& service = deployment.service;
  std::string objects = shared_objects(service);
  std::string secrets;
  for (const config::Box& box : service.boxes) {
    secrets += object_header(service, "v1", "Secret", box.name) + "stringData:\n";
    std::string items;
    for (const auto& [path, contents] : deployment.secrets.at(box.name)) {
      secrets += fmt::format("  \"{}\": {}\n", secret_entry(path), yaml_string(contents, path));
      items += fmt::format("\n                    {{key: \"{}\", path: {}}},", secret_entry(path),
                           yaml_string(path, path));
    }
    std::string status =
        fmt::format(R"(ovid, status, /etc/ovid/service.toml, --box, "{}")", box.name);
    if (uses_keys(service)) status += ", --key, /etc/ovid/" + deployed_key_path(service, box.name);
    objects += object_header(service, "apps/v1", "StatefulSet", box.name);
    objects +=
        fmt::format(kStatefulSet, fmt::arg("name", service.name), fmt::arg("box", box.name),
                    fmt::arg("labels", labels_of(service)), fmt::arg("host", box.host),
                    fmt::arg("port", box.port), fmt::arg("ports", gateway_ports(service, box.name)),
                    fmt::arg("image", yaml_string(image, "--image")), fmt::arg("status", status),
                    fmt::arg("items", items), fmt::arg("volume", volume_gib));
  }
  return {{"service.toml", service.text}, {"service.yaml", objects}, {"secrets.yaml", secrets}};
}

}  // namespace ovid::app
