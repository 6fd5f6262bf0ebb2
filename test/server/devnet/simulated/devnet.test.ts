import { Server } from "node:net"
import { assert, describe, it, vi } from "@effect/vitest"
import { Effect, Exit, Logger, Scope } from "effect"
import { createPublicClient, decodeEventLog, http } from "viem"
import { type FaultLevel, startSimulatedDevnet } from "../../../../server/devnet/simulated/devnet.ts"
import { TOKEN_ABI, TOKEN_ADDRESS } from "../../../../server/devnet/token.ts"
import { LARGE } from "../../../../server/devnet/traffic.ts"
import { tickUntil } from "../../../support/test-clock.ts"
import { call } from "./call.ts"

/** Starts a quick one; `lines` are what it logs. */
const start = Effect.fnUntraced(function* (faults: FaultLevel) {
  const lines: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])
  const scope = yield* Scope.make()
  const devnet = yield* startSimulatedDevnet({ faults, seed: 1, blockMs: 100 }).pipe(
    Effect.provide(logger),
    Effect.provideService(Scope.Scope, scope),
  )
  return { ...devnet, lines, stop: Scope.close(scope, Exit.void) }
})

const logged = (lines: ReadonlyArray<string>, ...wanted: ReadonlyArray<RegExp>) =>
  tickUntil(`it logs ${wanted.join(", ")}`, () => wanted.every((pattern) => lines.some((line) => pattern.test(line))))

describe("a simulated devnet", () => {
  it.effect("moves its token, reorganises, is served by three providers, and ends with its scope", () =>
    Effect.gen(function* () {
      const listen = vi.spyOn(Server.prototype, "listen")
      const { urls, lines, stop, chainId } = yield* start("none")
      const servers = (listen.mock.contexts as Array<Server>).filter(({ listening }) => listening)
      listen.mockRestore()
      assert.strictEqual(chainId, 31_337)
      yield* logged(lines, /^devnet: a reorg replaced blocks? \d+( to \d+)?$/)
      const heads = yield* Effect.forEach(urls, (url) => Effect.promise(() => call(url, "eth_blockNumber")))
      assert.strictEqual(heads.length, 3)
      assert.strictEqual(new Set(heads.map(({ result }) => result)).size, 1)
      const logs = yield* Effect.promise(() =>
        createPublicClient({ transport: http(urls[1]!) }).getLogs({ address: TOKEN_ADDRESS, fromBlock: 0n }),
      )
      const events = logs.map(({ data, topics }) => {
        const { eventName, args } = decodeEventLog({ abi: TOKEN_ABI, data, topics })
        return { eventName, ...(args as unknown as { from?: string; to?: string; value: bigint }) }
      })
      const transfers = events.filter(({ eventName }) => eventName === "Transfer")
      assert.isTrue(transfers.some(({ from, to, value }) => from !== to && value >= LARGE))
      assert.isTrue(transfers.some(({ from, to, value }) => from !== to && value < LARGE))
      assert.isTrue(transfers.some(({ from, to }) => from === to))
      assert.isTrue(events.some(({ eventName }) => eventName === "Approval"))
      assert.notExists(lines.find((line) => line.includes("node")))
      // Another devnet may take port 8545 as soon as it is free, so a new request would not tell.
      assert.deepStrictEqual(
        servers.map(({ listening }) => listening),
        [true, true, true],
      )
      yield* stop
      assert.deepStrictEqual(
        servers.map(({ listening }) => listening),
        [false, false, false],
      )
    }),
  )

  for (const [faults, most] of [
    ["some", 2],
    ["all", 3],
  ] as const)
    it.effect(`tells what is wrong with at most ${most} of its providers, and when they are well again`, () =>
      Effect.gen(function* () {
        const { lines, stop } = yield* start(faults)
        yield* logged(
          lines,
          /^devnet: node \d+ now .+ \([\w-]+\)$/,
          /^devnet: node \d+ is healthy again \([\w-]+\)$/,
          most === 2
            ? /^devnet: active faults: \d+ [\w-]+, \d+ [\w-]+$/
            : /active faults: \d+ [\w-]+(, \d+ [\w-]+){2}$/,
        )
        if (most === 2) assert.notExists(lines.find((line) => /active faults: \d+ [\w-]+(, \d+ [\w-]+){2}$/.test(line)))
        yield* stop
      }),
    )
})
