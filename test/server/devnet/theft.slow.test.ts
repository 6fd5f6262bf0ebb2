import { readFileSync } from "node:fs"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { deployReserve } from "../../../server/devnet/reserve.ts"
import { deployToken } from "../../../server/devnet/token.ts"
import { makeWallet } from "../../../server/devnet/wallet.ts"
import { ACCOUNT, anvil } from "../../support/anvil.ts"
import { freePort } from "../../support/free-port.ts"
import { launchNode, temporaryFolder } from "../../support/process.ts"
import { BIN, ENV, run } from "../../support/setup.ts"

const TUTORIAL = readFileSync(new URL("../../../docs/tutorial.md", import.meta.url), "utf8")

const withoutDuration = (line: string) => line.replace(/ in \d[^,]*,/, ",")

describe("the demo's theft", () => {
  it.live("gives the tutorial's alarm each time, and there is none before", () =>
    Effect.gen(function* () {
      const cwd = yield* temporaryFolder
      const port = yield* Effect.promise(freePort)
      const { output, waitUntil } = yield* launchNode([BIN, "devnet"], {
        cwd,
        env: { ...ENV, BLOCKWATCHER_PORT: `${port}` },
      })
      yield* waitUntil("it is up", () => output.stdout.includes("to stop"))
      assert.include(output.stdout, `in messages lead to http://127.0.0.1:${port}/`)
      const runPrinted = Effect.fnUntraced(function* (command: RegExp) {
        const [line] = command.exec(output.stdout)!
        assert.include(TUTORIAL, `npx blockwatcher ${line.replace(/ --(seeds|port).*/, "")}`)
        const { code, text } = yield* run(cwd, ...line.split(" "))
        assert.strictEqual(code, 0, text)
      })
      const messages = () => output.stdout.match(/^\[\w+\] .*Devnet Reserve.*/gm) ?? []

      yield* runPrinted(/add \w+ --yes .+/)
      yield* waitUntil("the monitor outlasts a reorganisation", () =>
        /leaving\S* now runs[^]*reorganised/.test(output.stdout),
      )
      assert.deepStrictEqual([...messages()], [])

      const expected = withoutDuration(/^\[critical\] .+/m.exec(TUTORIAL)![0])
      for (const round of [1, 2]) {
        const known = messages().length
        // The second alarm counts only after the first has ended.
        const alarm = () => {
          const lines = messages().slice(known)
          const from = round === 1 ? 0 : lines.findIndex((line) => line.includes("Resolved"))
          return from < 0 ? undefined : lines.slice(from).find((line) => !/Resolved|reorganisation/.test(line))
        }
        yield* runPrinted(/(?<=npx blockwatcher )devnet-theft.*/)
        yield* waitUntil(`alarm ${round} is printed`, () => alarm() !== undefined)
        console.log(messages().join("\n"))
        assert.strictEqual(withoutDuration(alarm()!), expected)
      }
    }),
  )

  it.live("refuses another local chain, and the demo's contracts under another chain id", () =>
    Effect.gen(function* () {
      const cwd = yield* temporaryFolder
      const { url, client } = yield* anvil()
      const isRefused = Effect.gen(function* () {
        const head = yield* Effect.promise(() => client.getBlockNumber())
        const { code, text } = yield* run(cwd, "devnet-theft", "--port", new URL(url).port)
        assert.strictEqual(code, 1)
        assert.include(text, "is not the demo's chain, so nothing was sent")
        assert.strictEqual(yield* Effect.promise(() => client.getBlockNumber()), head)
      })
      yield* deployToken(makeWallet(url), ACCOUNT, [ACCOUNT])
      yield* isRefused
      yield* deployReserve(makeWallet(url), ACCOUNT)
      yield* Effect.promise(() => client.request<any>({ method: "anvil_setChainId", params: [1] }))
      yield* isRefused
    }),
  )
})
