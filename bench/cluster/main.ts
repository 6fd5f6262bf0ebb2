/*
 * How fast real servers spread 30 networks, and how long networks are held up when a server goes.
 * Usage: node bench/cluster/main.ts [planned] [kills] [outages]. "Another host" needs `unshare`.
 */
import { Effect } from "effect"
import { graphqlData } from "../../test/support/graphql.ts"
import { waitUntil } from "../../test/support/wait.ts"
import { type BenchServer, makeBenchCluster } from "./bench-cluster.ts"

const isChosen = (part: string) => process.argv.length === 2 || process.argv.includes(part)
const seconds = (ms: number) => `${(ms / 1_000).toFixed(2)} s`
const print = (what: string, result: string) => console.log(`${what.padEnd(26)}${result}`)
const ask = <A>({ url }: BenchServer, query: string) => Effect.promise(() => graphqlData<A>(url, query))

/** When a server stopped a network to move it, by its log. It logs that just before. */
const movedAt = ({ output }: BenchServer, network: string) => {
  const lines = output.stdout.matchAll(/^timestamp=(\S+) .*"moving the network .* network=(\S+)$/gm)
  return Date.parse([...lines].findLast((line) => line[2] === network)![1]!)
}

const main = Effect.gen(function* () {
  const { streams, counts, chain, start, mine } = yield* makeBenchCluster(30)

  const catchUp = Effect.suspend(() => {
    mine()
    return waitUntil("all is delivered", () => streams.every(({ block }) => block === chain.head.number))
  })

  /** Waits until the servers own equal shares, give or take one. */
  const spread = Effect.fnUntraced(function* (servers: ReadonlyArray<BenchServer>, since = Date.now()) {
    let shares: ReadonlyArray<number> = []
    const isEven = Effect.map(
      ask<{ servers: Array<{ address: string; networks: Array<string> }> }>(
        servers[0]!,
        "{ servers { address networks } }",
      ),
      (data) => {
        shares = servers.map(({ address }) => data.servers.find((one) => one.address === address)?.networks.length ?? 0)
        return shares.reduce((a, b) => a + b) === streams.length && Math.max(...shares) - Math.min(...shares) <= 1
      },
    )
    yield* waitUntil("the networks are spread", isEven)
    return `${shares.join(" + ")} after ${seconds(Date.now() - since)}`
  })

  /**
   * The time from `act` until other servers deliver all the networks that `server` had, or one of them. Each is held up
   * from the start of `act`, unless it `runsUntilMoved`.
   */
  const heldUp = Effect.fnUntraced(function* (
    server: BenchServer,
    act: (network: string) => Effect.Effect<unknown>,
    { most = Infinity, runsUntilMoved = false } = {},
  ) {
    yield* Effect.andThen(Effect.andThen(Effect.sleep(500), catchUp), Effect.sleep(500))
    const affected = streams.filter((stream) => stream.server === server.address).slice(0, most)
    for (const { takeOvers } of affected) takeOvers.length = 0
    const since = Date.now()
    // The next owner must find a new block at once, or the result would include the wait for one.
    const needsBlock = () =>
      affected.some(({ block, takeOvers }) => takeOvers.length === 0 && block === chain.head.number)
    yield* Effect.sync(() => needsBlock() && mine()).pipe(
      Effect.andThen(Effect.sleep(20)),
      Effect.forever,
      Effect.forkScoped,
    )
    yield* act(affected[0]!.network)
    yield* waitUntil("they deliver again", () => affected.every(({ takeOvers }) => takeOvers.length > 0))
    const last = Math.max(...affected.map(({ takeOvers }) => takeOvers[0]!))
    const pauses = affected.map(
      ({ network, takeOvers }) => takeOvers[0]! - (runsUntilMoved ? movedAt(server, network) : since),
    )
    const each = `each held up for ${seconds(Math.min(...pauses))} to ${seconds(Math.max(...pauses))}`
    return { since, text: `${affected.length} delivering again after ${seconds(last - since)}, ${each}` }
  }, Effect.scoped)

  const lose = Effect.fnUntraced(function* (
    what: string,
    server: BenchServer,
    act: Effect.Effect<unknown>,
    runsUntilMoved = false,
  ) {
    const { since, text } = yield* heldUp(server, () => act, { runsUntilMoved })
    print(
      what,
      `${text}; ${yield* spread(
        servers.filter((one) => one !== server),
        since,
      )}`,
    )
  })

  /** Adds a fourth server, and removes the first. */
  const replace = Effect.fnUntraced(function* (what: string, end: "kill" | "stop") {
    servers.push(yield* start("same"))
    print("a server is added", yield* spread(servers))
    const first = servers.shift()!
    yield* lose(what, first, first[end])
  })

  const servers = [
    yield* start("same"),
    ...(yield* Effect.forEach(["other", "same"] as const, start, { concurrency: 2 })),
  ]
  print("three servers start", yield* spread(servers))
  yield* catchUp

  if (isChosen("kills")) {
    yield* replace("SIGKILL on the same host", "kill")
    yield* replace("SIGKILL on another host", "kill")
  }
  if (isChosen("planned")) {
    yield* Effect.sleep("2 seconds")
    counts.statements = 0
    yield* Effect.sleep("5 seconds")
    print("idle", `${Math.round(counts.statements / 5)} statements a second in all`)
    const [from, to] = [servers[0]!, servers[1]!]
    const move = (id: string) => ask(to, `mutation { moveNetwork(id: "${id}", to: "${to.address}") { id } }`)
    print("moveNetwork", (yield* heldUp(from, move, { most: 1, runsUntilMoved: true })).text)
    const drain = (on: boolean) =>
      ask(to, `mutation { drainServer(address: "${from.address}", draining: ${on}) { load } }`)
    yield* lose("drainServer", from, drain(true), true)
    yield* drain(false)
    yield* replace("SIGTERM", "stop")
  }
  if (isChosen("outages")) {
    const victim = servers[0]!
    yield* lose("a freeze (lease: 15 s)", victim, victim.freeze)
    print("it continues", yield* Effect.andThen(victim.thaw, () => spread(servers.toReversed())))
    yield* lose(
      "its database is cut",
      victim,
      Effect.sync(() => victim.database.set("reset")),
    )
  }
  yield* catchUp
  print("matches", `${counts.delivered} in order, ${counts.repeated} repeated, ${counts.skipped} after a gap`)
  if (counts.skipped > 0) process.exitCode = 1
})

await Effect.runPromise(Effect.scoped(main))
