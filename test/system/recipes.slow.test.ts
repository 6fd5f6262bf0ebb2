/*
 * Runs the recipes in deploy/ on what `init` and `watch --abi` write. No container engine or systemd runs here:
 * a folder stands in for the server's file system, and each recipe's file is read as its system documents.
 */
import { cpSync, mkdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { parseEnv } from "node:util"
import { assert, it } from "@effect/vitest"
import { Effect, Record } from "effect"
import { parse, parseAllDocuments } from "yaml"
import { anvil } from "../support/anvil.ts"
import { THIEF } from "../support/constants.ts"
import { startPagerDuty } from "../support/destinations/pagerduty.ts"
import { graphql, graphqlData } from "../support/graphql.ts"
import { launchProgram, startServe, temporaryFolder, writeFiles } from "../support/process.ts"
import { run } from "../support/setup.ts"
import { newDatabase } from "../support/shared-postgres.ts"
import { callData, StandardContracts } from "../support/standard-contracts.ts"
import { wait, waitFor } from "../support/wait.ts"

type Variables = Record<string, string>

const DEPLOY = join(import.meta.dirname, "../../deploy")

const read = (...path: Array<string>) => readFileSync(join(...path), "utf8")

/** Moves the absolute paths of a recipe into a folder. */
const within = (root: string, text: string) =>
  text.replaceAll(/(?<=^|[ =:])\/(?:etc|opt|var|tmp|seeds|archive)\b/g, (path) => root + path)

/** Reads assignments as kubectl and Docker do, with their quotes. */
const literally = (text: string): Variables =>
  Object.fromEntries(Array.from(text.matchAll(/^(\w+)=(.*)/gm), ([, name, value]) => [name!, value!]))

/** Stand-ins for the recipes' programs. They keep what kubectl would store in files of the checkout. */
const PROGRAMS = `
openssl() { echo 0123456789abcdef0123456789abcdef; }
docker() { :; }
systemctl() { :; }
kubectl() {
  case $2 in
    secret) cat > "$CHECKOUT/$4" ;;
    configmap) mkdir "$CHECKOUT/$3" && cp "\${4#--from-file=}" "$CHECKOUT/$3" ;;
  esac
}
`

/** Mounts a recipe's files under `root`, and returns the server's variables and its command, if that is not the usual one. */
type System = (root: string, checkout: string, database: string) => { env: Variables; command?: Array<string> }

/** `environment` wins over `env_file`, and takes its `${NAME}` from the `.env` beside the file. */
const compose: System = (root, checkout, database) => {
  const service = parse(read(DEPLOY, "compose.yaml")).services.blockwatcher
  for (const volume of service.volumes) {
    const [source, target] = volume.split(":")
    cpSync(join(checkout, "deploy", source), root + target, { recursive: true })
  }
  const inFile = parseEnv(read(checkout, "deploy", service.env_file)) as Variables
  const own = Record.map(service.environment as Variables, (value) =>
    value.replace(/\$\{(\w+):\?(.*)\}/, (_, name, message) => inFile[name] ?? assert.fail(message)),
  )
  return { env: { ...inFile, ...own, BLOCKWATCHER_DATABASE_URL: database } }
}

/** `env` wins over `envFrom`, and each key of a ConfigMap is a file. */
const kubernetes: System = (root, checkout) => {
  const pod = parseAllDocuments(read(DEPLOY, "kubernetes.yaml"))[0]!.toJS().spec.template.spec
  const [container] = pod.containers
  for (const { name, mountPath } of container.volumeMounts) {
    const { configMap } = pod.volumes.find((volume: { name: string }) => volume.name === name)
    mkdirSync(root + mountPath, { recursive: true })
    if (configMap) cpSync(join(checkout, configMap.name), root + mountPath, { recursive: true })
  }
  const secret = ({ name }: { name: string }) => literally(read(checkout, name))
  const env = secret(container.envFrom[0].secretRef)
  for (const { name, value, valueFrom } of container.env)
    env[name] = value ?? secret(valueFrom.secretKeyRef)[valueFrom.secretKeyRef.key] ?? assert.fail(name)
  return { env, command: container.command }
}

/** `EnvironmentFile` wins over `Environment`. */
const systemd: System = (root) => {
  const unit = read(root, "etc/systemd/system/blockwatcher.service")
  const settings = literally(unit)
  mkdirSync(join(root, "var/lib", settings["StateDirectory"]!), { recursive: true })
  const own = literally(unit.match(/(?<=^Environment=).*/gm)!.join("\n"))
  const inFile = parseEnv(read(root, settings["EnvironmentFile"]!).replaceAll(root, "")) as Variables
  return { env: { ...own, ...inFile } }
}

/** The first commands in the comment at the top of a file, which are its indented lines. */
const stepsOf = (file: string) => /(?:^# {3}.*\n)+/m.exec(read(DEPLOY, file))![0].replaceAll(/^# {3}/gm, "")

it.live.each([
  ["compose.yaml", compose],
  ["kubernetes.yaml", kubernetes],
  ["blockwatcher.service", systemd],
] as const)("the steps in %s lead from init to a page", ([file, system]) =>
  Effect.gen(function* () {
    const chain = yield* anvil()
    const contracts = new StandardContracts(chain)
    const safe = yield* wait(() => contracts.safe("1.4.1"))
    const pager = yield* startPagerDuty()
    const project = yield* temporaryFolder
    const settings = Object.entries(pager.config).flatMap(([key, value]) => ["--set", `${key}=${value}`])
    const init = yield* run(project, "init", "--rpc-url", chain.url, "--destination", "pagerduty", ...settings)
    assert.strictEqual(init.code, 0, init.text)
    const network = parse(read(project, "my-seeds/networks/local.yaml"))
    const abi = ["event FeeSet(uint256 fee)"]
    yield* writeFiles(project, {
      "out/Vault.sol/Vault.json": { abi },
      "my-seeds/networks/local.yaml": { ...network, config: { ...network.config, abi_services: false } },
      "my-seeds/abis/Fees.json": abi,
      "my-seeds/monitors/fees.json": {
        id: "fees",
        network: "local",
        selector: { kind: "event", abi: { file: "abis/Fees.json" } },
      },
    })
    const watch = yield* run(project, "watch", safe, "--abi", "out/Vault.sol/Vault.json")
    assert.strictEqual(watch.code, 0, watch.text)

    const root = yield* temporaryFolder
    const checkout = join(root, "opt/blockwatcher/node_modules/blockwatcher")
    cpSync(join(DEPLOY, "blockwatcher.service"), join(checkout, "deploy/blockwatcher.service"))
    mkdirSync(join(root, "etc/systemd/system"), { recursive: true })
    const database = yield* newDatabase
    const script = PROGRAMS + within(root, stepsOf(file))
    const steps = yield* launchProgram(["sh", "-ec", script], {
      cwd: project,
      env: { CHECKOUT: checkout, DATABASE_URL: database },
    })
    assert.strictEqual(yield* steps.ended, 0, steps.output.stderr)

    const { env, command } = system(root, checkout, database)
    const wrapper = command?.map((word) => within(root, word).replace("blockwatcher serve", '"$0" "$@"'))
    const server = yield* startServe(
      {},
      {
        cwd: root,
        env: Record.map(env, (value) => (value === database ? value : within(root, value))),
        ...(wrapper && { wrapper }),
      },
    )
    assert.strictEqual((yield* wait(() => graphql(server.url, "{ networks { id } }"))).status, 401)
    const headers = { authorization: `Bearer ${env["BLOCKWATCHER_API_TOKEN"]}` }
    const ask = wait(async () => {
      await chain.mine(1)
      return graphqlData(server.url, "{ monitors { effectiveFrom { primary } } }", {}, headers)
    })
    yield* waitFor(
      "the watch's monitors are in effect",
      Effect.delay(ask, 200),
      ({ monitors }) =>
        monitors.length > 1 && monitors.every((monitor: { effectiveFrom: unknown }) => monitor.effectiveFrom !== null),
    )
    yield* wait(() => contracts.execute(safe, safe, callData("addOwnerWithThreshold(address,uint256)", THIEF, 1n)))
    yield* server.waitUntil("the new owner pages", () => JSON.stringify(pager.events).includes("is now an owner"))
  }),
)
