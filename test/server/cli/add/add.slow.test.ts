import { rmSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { getAddress } from "viem"
import { parse } from "yaml"
import { ACCOUNT } from "../../../support/anvil.ts"
import { callData } from "../../../support/standard-contracts.ts"
import { startProject } from "./project.ts"

const [COLD, OTHER] = [getAddress(`0x${"c0".repeat(20)}`), getAddress(`0x${"d1".repeat(20)}`)]

describe("add", () => {
  it.live("warns whoever trusts a contract that is no wallet", () =>
    Effect.gen(function* () {
      const { token, add } = yield* startProject()
      const text = yield* add(`${ACCOUNT} --preset funds-leaving --set trusted=${token}`)
      assert.match(text, new RegExp(`^Warning: ${token} is trusted, but`, "im"))
    }),
  )

  it.live("gives advice that works, keeps earlier values, and replaces only what nobody edited", () =>
    Effect.gen(function* () {
      const { node, contracts, token, add, files } = yield* startProject()
      yield* Effect.promise(async () => {
        for (const swept of [10n ** 12n, 9n * 10n ** 11n]) {
          await contracts.send(token, "mint(address,uint256)", ACCOUNT, 10n ** 12n)
          await node.client.increaseTime({ seconds: 60 })
          await contracts.send(token, "transfer(address,uint256)", COLD, swept)
        }
      })
      const first = yield* add(`${ACCOUNT} --yes --set trusted=${OTHER.toLowerCase()}`)
      assert.match(first, /What it holds[^]*100,000 USD/)
      for (const { path, text } of files("monitors/")) writeFileSync(path, `\uFEFF${text.replaceAll("\n", "\r\n")}`)
      yield* add(/blockwatcher add (.*trusted=.*)/.exec(first)![1]!)
      const trusted = files("funds-leaving").map(({ text }) => parse(text).selector.reads.balance.trusted.join())
      assert.deepStrictEqual(trusted, [`${OTHER},${COLD}`, `${OTHER},${COLD}`])

      const before = files()
      assert.notInclude(yield* add(`${ACCOUNT} --yes`), "Kept")
      assert.include(yield* add(`${ACCOUNT} --yes --set amount=5`, 1), "give --preset")
      assert.deepStrictEqual(files(), before)

      const [coin, deposits] = [files("leaving-coin")[0]!, files("deposits-tokens")[0]!]
      const kept = [
        { ...coin, text: `# Ask Ann first.\n${coin.text}` },
        { ...deposits, text: deposits.text.replace(/# blockwatcher add[^]*/, "").replace("Deposit:", "Paid:") },
      ]
      for (const { path, text } of kept) writeFileSync(path, text)
      const last = yield* add(`${ACCOUNT} --yes --set trusted=`)
      assert.match(last, /coin.yaml was edited\. Today's version has another selector/)
      assert.match(last, /tokens.yaml may have been edited.*another message\.\n.*delete.*--preset deposits/)
      assert.includeDeepMembers(files(), kept)
      assert.lengthOf(
        files().filter(({ text }) => text.includes(COLD)),
        1,
      )
    }),
  )

  it.live("watches both of two look-alike addresses, and says when confirmations do not suit", () =>
    Effect.gen(function* () {
      const { add, files, setNetwork } = yield* startProject(777)
      const twin = getAddress(`0xc0c0${"7".repeat(32)}c0c0`)
      assert.include(yield* add(`${COLD} --preset deposits`), "Before you credit deposits")
      yield* setNetwork(12)
      const text = yield* add(`${twin} --yes`)
      assert.match(text, /each alarm comes about .* late/)
      assert.notInclude(text, "Before you credit deposits")
      for (const address of [COLD, twin])
        assert.lengthOf(
          files("deposits").filter((file) => parse(file.text).selector.to === address),
          1,
        )
      assert.include(yield* add(`${twin} --yes`), "Nothing changed")
    }),
  )

  it.live("widens a limit that ordinary days would cross", () =>
    Effect.gen(function* () {
      const { node, contracts, token, add, files } = yield* startProject()
      yield* Effect.promise(async () => {
        for (let [i, supply] = [0, 0n]; i < 9; i++) {
          const amount = (supply * 22n) / 100n || 10n ** 12n
          supply += amount
          await node.client.increaseTime({ seconds: 60 })
          await contracts.send(token, "mint(address,uint256)", ACCOUNT, amount)
          await node.client.mine({ blocks: 2, interval: 7200 })
        }
      })
      assert.match(
        yield* add(`${token} --yes`),
        /supply-changed gets percent=\d+: with its defaults, it would have fired/,
      )
      assert.lengthOf(files("supply-changed"), 1)
      assert.include(yield* add(`${token} --yes`), "Nothing changed")
    }),
  )

  it.live("writes a shared owner's monitors once, and names with the monitors or not at all", () =>
    Effect.gen(function* () {
      const { contracts, token, add, files } = yield* startProject()
      const [safe, second] = yield* Effect.promise(async () => {
        const both = [await contracts.safe("1.4.1"), await contracts.token()] as const
        for (const owned of [token, both[1]]) {
          await contracts.send(owned, "transferOwnership(address)", both[0])
          await contracts.execute(both[0], owned, callData("acceptOwnership()"))
        }
        return both
      })
      const before = files()
      const obstacle = join(files("networks")[0]!.path, "../../monitors")
      symlinkSync("missing/folder", obstacle)
      assert.include(yield* add(`${token} --preset paused`, 1), "cannot write")
      assert.deepStrictEqual(files(), before)
      rmSync(obstacle)

      assert.match(yield* add(`${token} --yes`), /Who can change it\n.*Safe/)
      const ofFirst = files("monitors/")
      yield* add(`${second} --yes`)
      assert.includeDeepMembers(files(), ofFirst)
      const selectors = files("monitors/").map(({ text }) =>
        JSON.stringify([parse(text).selector, parse(text).predicate]),
      )
      assert.lengthOf(new Set(selectors), selectors.length)
      const { names } = parse(files("networks")[0]!.text)
      assert.lengthOf(new Set([token, second, safe].flatMap((address) => names[address] ?? [])), 3)
    }),
  )
})
