/*
 * Runs `serve` with the ledger of examples/webhook-ledger, far behind chains of real sizes. It times 64 to 192 blocks
 * after a warm-up of 32, and scales that to an hour. It leaves out the newest 256 blocks, which a network traces first.
 *
 * `node bench/ledger.ts --beside ../release base bnb` also runs another checkout, and fails unless both deliver the same.
 */
import { deepStrictEqual } from "node:assert"
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { loadavg, tmpdir } from "node:os"
import { dirname, join, resolve } from "node:path"
import { json } from "node:stream/consumers"
import { parseArgs } from "node:util"
import { Effect } from "effect"
import { listen } from "../test/support/listen.ts"
import { launchProgram } from "../test/support/process.ts"
import { startClock } from "./contender.ts"
import { TOKEN } from "./generated-chain.ts"
import { addressOf, CHAINS, type ChainName, DEPOSITS, FIRST_BLOCK, makeLedgerChain } from "./ledger-chain.ts"
import type { LedgerNodeTask } from "./ledger-node.ts"
import { serveNode } from "./processes.ts"
import { memoryOf } from "./readers/measure.ts"
import * as solana from "./solana-node.ts"
import { SERVER_MEMORY } from "./workloads.ts"

type Network = ChainName | "solana"

interface Workload extends Pick<LedgerNodeTask, "third"> {
  /** The blocks that are timed on each network. Deposits arrive in batches of 32 blocks, so these are multiples of 32. */
  readonly blocks: Partial<Record<Network, number>>
}

const WORKLOADS: Record<string, Workload> = {
  ethereum: { blocks: { ethereum: 64 } },
  base: { blocks: { base: 192 } },
  bnb: { blocks: { bnb: 96 } },
  together: { blocks: { ethereum: 32, base: 32, bnb: 32, solana: 32 } },
  "third-queued": { blocks: { base: 64 }, third: "queued" },
  "third-busy": { blocks: { base: 64 }, third: "busy" },
  "third-429": { blocks: { base: 64 }, third: "429" },
}

const WARM_UP = 32
const HOUR_MS = 3_600_000
const PATIENCE_MS = 600_000
const SLOT_MS = 250
const endMs = Date.now()

const blocksPerHour = (name: Network) => HOUR_MS / (name === "solana" ? SLOT_MS : CHAINS[name].blockMs)
const depositsIn = (name: Network, blocks: number) => blocks * (name === "solana" ? solana.DEPOSITS : DEPOSITS)

const evmLedger = (name: ChainName, url: string) => {
  const to = { list: "evm" }
  const event = "event Transfer(address indexed from, address indexed to, uint256 value)"
  return {
    module: "evm-rpc",
    config: { chain_id: CHAINS[name].id, url, start: FIRST_BLOCK, confirmations: "finalized", audit: "receipts" },
    list: { id: to.list, addressOf },
    monitors: [
      { selector: { kind: "event", address: TOKEN, event, args: { to } }, predicate: "!(args.from in list('evm'))" },
      { selector: { kind: "native_transfer", depth: "any", to }, predicate: "!has(from) || !(from in list('evm'))" },
    ],
  }
}

const solanaLedger = (url: string) => ({
  module: "solana-rpc",
  config: { chain: solana.GENESIS, url, start: 1 },
  list: { id: "solana", addressOf: solana.addressOf },
  monitors: [
    { selector: { kind: "token_balance", owner: { list: "solana" }, direction: "in" } },
    { selector: { kind: "native_balance", address: { list: "solana" }, direction: "in" } },
  ],
})

/** Starts the nodes, and writes the seeds of their ledgers into a new folder. */
const setUp = Effect.fnUntraced(function* (names: ReadonlyArray<Network>, workload: Workload, webhook: string) {
  const folder = mkdtempSync(join(tmpdir(), "blockwatcher-bench-"))
  yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(folder, { recursive: true })))
  const seed = (file: string, content: string | object) => {
    const path = join(folder, "seeds", file)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, typeof content === "string" ? content : JSON.stringify(content))
  }
  seed("sinks/ledger.json", { id: "ledger", module: "webhook", buffer: "DURABLE", config: { url: webhook } })
  for (const name of names) {
    const serve = () =>
      name === "solana"
        ? serveNode("solana-node.ts", blocksPerHour(name))
        : serveNode("ledger-node.ts", { ...workload, name, endMs } satisfies LedgerNodeTask)
    const { url } = yield* Effect.acquireRelease(Effect.promise(serve), ({ stop }) => Effect.sync(stop))
    const { list, monitors, ...source } = name === "solana" ? solanaLedger(url) : evmLedger(name, url)
    seed(`networks/${name}.json`, { id: name, ...source })
    seed(
      `lists/${list.id}.txt`,
      Array.from({ length: solana.WATCHED }, (_, i) => list.addressOf(`watched ${i}`)).join("\n"),
    )
    for (const [i, monitor] of monitors.entries())
      seed(`monitors/${name}-${i}.json`, { id: `${name}-${i}`, network: name, sinks: ["ledger"], ...monitor })
  }
  return folder
})

/** The CPU time of all threads of a process. Linux counts it in hundredths of a second. */
const cpuMsOf = (pid: number): number => {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, "utf8").split(" ").slice(13, 15)
  return 10 * (Number(user) + Number(system))
}

/** The CPU time of `JSON.parse` on the answers for one block. */
const parsingMs = (name: ChainName): number => {
  const { block, receipts, logs, traces } = makeLedgerChain(name, endMs)
  const answers = [block, receipts, logs, traces].map((answer) => answer(FIRST_BLOCK))
  const times = 32
  const clock = startClock()
  for (let i = 0; i < times; i++) for (const answer of answers) JSON.parse(answer.toString())
  return clock(0).cpuMs / times
}

const print = (title: string, ...columns: ReadonlyArray<string>) =>
  console.log(title.padEnd(32) + columns.map((column) => column.padStart(14)).join(""))

interface Deposit {
  readonly id: string
  readonly network: Network
  readonly event: unknown
}

/** Runs a workload in a checkout, prints a row for each network, and returns the deposits. */
const run = Effect.fnUntraced(function* (title: string, workload: Workload, checkout: string) {
  const names = Object.keys(workload.blocks) as Array<Network>
  const ledgers = names.map((name) => ({
    name,
    blocks: workload.blocks[name]!,
    deposits: [] as Array<Deposit>,
    /** The clocks at the end of the warm-up, and at the end of the stretch. */
    marks: [] as Array<{ readonly ms: number; readonly cpuMs: number }>,
  }))
  const webhook: string = yield* listen(async (request, response): Promise<void> => {
    const { id, network, event } = (await json(request)) as Deposit
    response.end()
    const { blocks, deposits, marks } = ledgers[names.indexOf(network)]!
    if (marks.length === 2) return
    // The first deposit of a batch shows when that was read. The last would add the time of the deliveries.
    if (deposits.push({ id, network, event }) === 1 + depositsIn(network, WARM_UP + marks.length * blocks))
      marks.push({ ms: performance.now(), cpuMs: cpuMsOf(server.pid) })
  })
  // In a container of 1 GiB, Node limits its old generation to half of that.
  const node = [process.execPath, ...SERVER_MEMORY.execArgv!, "--max-old-space-size=512"]
  const server = yield* launchProgram([...node, resolve(checkout, "bin/blockwatcher.js"), "serve"], {
    cwd: yield* setUp(names, workload, webhook),
    env: {
      ...SERVER_MEMORY.env,
      BLOCKWATCHER_SEEDS_DIR: "seeds",
      BLOCKWATCHER_PORT: "0",
      BLOCKWATCHER_EGRESS_ALLOW: "127.0.0.1/32",
    },
  })
  const isDone = () => ledgers.every(({ marks }) => marks.length === 2)
  const deadline = Date.now() + PATIENCE_MS
  while (!isDone() && !server.hasEnded() && Date.now() < deadline) yield* Effect.sleep(100)
  if (!isDone()) throw new Error(`${title}: deposits are missing\n${server.output.stdout}${server.output.stderr}`)
  const peak = memoryOf(server.pid, "VmHWM") / 1024
  yield* server.kill
  for (const { name, blocks, marks } of ledgers) {
    const perBlock = (clock: "ms" | "cpuMs") => (marks[1]![clock] - marks[0]![clock]) / blocks
    const minutes = (perBlock("ms") * blocksPerHour(name)) / 60_000
    const cpu = names.length > 1 || name === "solana" ? [null, null] : [perBlock("cpuMs"), parsingMs(name)]
    const figures = [minutes, 60 / minutes, ...cpu, peak, loadavg()[0]]
    print(`${title}: ${name}`, ...figures.map((figure) => figure?.toFixed(1) ?? ""))
  }
  return ledgers.map(({ deposits }) => deposits)
}, Effect.scoped)

const { values, positionals } = parseArgs({ options: { beside: { type: "string" } }, allowPositionals: true })
if (positionals.some((name) => !Object.hasOwn(WORKLOADS, name))) {
  console.error(
    `usage: node bench/ledger.ts [--beside CHECKOUT] [WORKLOAD...]\nworkloads: ${Object.keys(WORKLOADS).join(" ")}`,
  )
  process.exit(1)
}
print("", "min per hour", "chain's speed", "CPU ms/block", "parsing alone", "peak MiB", "load")
for (const name of positionals.length > 0 ? positionals : Object.keys(WORKLOADS)) {
  const here = await Effect.runPromise(run(`${name}, here`, WORKLOADS[name]!, join(import.meta.dirname, "..")))
  if (values.beside === undefined) continue
  deepStrictEqual(here, await Effect.runPromise(run(`${name}, there`, WORKLOADS[name]!, values.beside)))
  console.log(`${name}: both delivered the same ${new Set(here.flat().map(({ id }) => id)).size} ids and events`)
}
