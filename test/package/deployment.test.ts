import { readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "vitest"
import { parseAllDocuments } from "yaml"

const read = (path: string) => readFileSync(join(import.meta.dirname, "../..", path), "utf8")

it("the deployment files use documented variables, and the Service reaches the image's port", () => {
  for (const file of ["Dockerfile", "deploy/compose.yaml", "deploy/kubernetes.yaml", "deploy/blockwatcher.service"]) {
    for (const [name] of read(file).matchAll(/BLOCKWATCHER_\w+/g))
      assert.include(read("docs/reference/keys.md"), `\`${name}\``, file)
  }
  const [deployment, service] = parseAllDocuments(read("deploy/kubernetes.yaml")).map(
    (document) => document.toJS().spec,
  )
  const [port] = deployment.template.spec.containers[0].ports
  assert.deepEqual(service.selector, deployment.template.metadata.labels)
  assert.strictEqual(service.ports[0].targetPort, port.name)
  assert.include(read("Dockerfile"), `BLOCKWATCHER_PORT=${port.containerPort} `)
})

it("the pod's seeds are one required ConfigMap, because Kubernetes updates each volume at its own time", () => {
  const { volumes } = parseAllDocuments(read("deploy/kubernetes.yaml"))[0]!.toJS().spec.template.spec
  const configMaps = volumes.flatMap(({ configMap }: { configMap?: object }) => configMap ?? [])
  assert.deepEqual(configMaps, [{ name: "blockwatcher-seeds" }])
})

it("applying the manifest again keeps a cluster's replicas, and an upgrade still stops every old pod first", () => {
  const { spec } = parseAllDocuments(read("deploy/kubernetes.yaml"))[0]!.toJS()
  assert.notProperty(spec, "replicas")
  assert.deepEqual(spec.strategy, { type: "Recreate" })
})
