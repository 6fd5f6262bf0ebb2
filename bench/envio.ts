/* Installs Envio's HyperIndex, and writes a project in which it does the job of tables.ts. */
import { execFileSync } from "node:child_process"
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { stringify } from "yaml"
import { CHAIN_ID, TOKEN } from "./generated-chain.ts"
import { isOnLoopback } from "./loopback.ts"
import { type Command, EVENTS, FIRST_LOG, type TableTask } from "./table-job.ts"

const manifestIn = (folder: string): string => join(folder, "node_modules/envio/package.json")

/** Installs the latest release unless the folder has one. No script of a package runs, because this is outside the namespace. */
export const installEnvio = (folder: string): void => {
  if (existsSync(manifestIn(folder))) return
  const flags = ["--prefix", folder, "--include=optional", "--ignore-scripts", "--no-audit", "--no-fund"]
  execFileSync("npm", ["install", ...flags, "envio@latest"], { stdio: ["ignore", "ignore", "inherit"] })
}

export const envioVersion = (folder: string): string =>
  (JSON.parse(readFileSync(manifestIn(folder), "utf8")) as { readonly version: string }).version

const SCHEMA = `type Entry {
  id: ID!
  block: Int!
  place: Int!
  sender: String!
  recipient: String!
  amount: BigInt!
}`

/** As our default. Envio's own default is 10,000 blocks, which takes more memory and gains nothing here. */
const RANGE = 1000

/** Lowercase addresses spare Envio their checksums, which blockwatcher's addresses always have. */
export interface EnvioTask extends TableTask {
  readonly addresses: "checksum" | "lowercase"
}

const configOf = ({ workload, chainUrl, addresses }: EnvioTask) => ({
  name: "bench",
  // Its reference says that being ready for reorgs slows a historical sync.
  rollback_on_reorg: false,
  address_format: addresses,
  chains: [
    {
      id: CHAIN_ID,
      start_block: 1,
      rpc: { url: chainUrl, for: "sync", initial_block_interval: RANGE, interval_ceiling: RANGE },
      contracts: [{ name: "Emitter", address: TOKEN, events: [{ event: EVENTS[workload].signature }] }],
    },
  ],
})

/** The empty `fields` spare it the blocks and transactions, of which the row needs nothing. */
const handlerOf = ({ workload }: TableTask): string => {
  const { name, columns } = EVENTS[workload]
  return `import { indexer } from "envio"

indexer.onEvent({ contract: "Emitter", event: "${name}", fields: { block: [], transaction: [] } }, async ({ event, context }) => {
  context.Entry.set({
    id: event.block.number + "-" + event.logIndex,
    block: event.block.number,
    place: ${FIRST_LOG} + event.logIndex,
    sender: event.params.${columns[0]},
    recipient: event.params.${columns[1]},
    amount: event.params.${columns[2]},
  })
})`
}

/** Writes a project into the empty folder `project`, and returns the command that runs it with the release in `installed`. */
export const envioCommand = (installed: string, project: string, task: EnvioTask): Command => {
  if (!isOnLoopback()) throw new Error("Envio listens on every address, so it starts only on loopback alone")
  mkdirSync(join(project, "src/handlers"), { recursive: true })
  symlinkSync(join(installed, "node_modules"), join(project, "node_modules"))
  const files = {
    "package.json": JSON.stringify({ type: "module", dependencies: { envio: envioVersion(installed) } }),
    "config.yaml": stringify(configOf(task), { defaultStringType: "QUOTE_DOUBLE" }),
    "schema.graphql": SCHEMA,
    "src/handlers/entries.js": handlerOf(task),
  }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(project, name), text)
  const { hostname, port, username, password, pathname } = new URL(task.databaseUrl)
  return {
    args: ["node_modules/envio/bin.mjs", "start"],
    cwd: project,
    env: {
      ENVIO_PG_HOST: hostname,
      ENVIO_PG_PORT: port,
      ENVIO_PG_USER: username,
      ENVIO_PG_PASSWORD: password,
      ENVIO_PG_DATABASE: pathname.slice(1),
      ENVIO_HASURA: "false",
      ENVIO_TUI: "false",
      LOG_LEVEL: "warn",
    },
  }
}
