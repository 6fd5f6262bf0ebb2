import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { MAX_ANSWER_NESTING, TOO_DEEP } from "../../../../plugins/shared/json-rpc/body.ts"
import { MalformedAnswer } from "../../../../plugins/shared/json-rpc/index.ts"
import { readBlock } from "../../../../plugins/sources/solana-rpc/block.ts"
import { Routing } from "../../../../plugins/sources/solana-rpc/events.ts"
import { parseBody, parseExactly } from "../../../../plugins/sources/solana-rpc/body.ts"
import { type Choices, choices } from "../../../support/seed.ts"
import { memo, SOL, SolanaLedger, transferSol, transferTokens } from "../../../support/solana-ledger.ts"
import { nodeJson } from "../../../support/solana-node.ts"
import { alice, bob } from "./watch.ts"

const ledger = new SolanaLedger()
const mint = ledger.createMint("mint", 6)
const [from, to] = [await ledger.mintTo(mint, alice, 100n), await ledger.mintTo(mint, bob, 0n)]
ledger.setBalance(bob, 2n ** 60n)
ledger.send([transferTokens(mint, from, alice, to, 5n), transferSol(bob, alice, SOL), memo("hello")], { lookUp: [to] })
const { slot, transactions, ...header } = ledger.blocks.get(ledger.mine())!
const text = nodeJson({ result: { ...header, transactions: transactions.map(({ json }) => json) } })

const routing = new Routing([
  { id: "native", selector: { kind: "native_balance", include: ["signers", "changes"] } },
  { id: "tokens", selector: { kind: "token_balance" } },
])

/** Whether the text was read. What is read must also decode, or the runtime would skip the event. */
const isRead = (answer: string): boolean => {
  try {
    for (const event of routing.eventsOf(readBlock((parseExactly(answer) as any)?.result, slot), "mainnet")) {
      const { value, balance } = event.fields() as { readonly value: bigint; readonly balance: bigint }
      assert.isTrue(value > 0n && value < 2n ** 64n && balance >= 0n)
    }
    return true
  } catch (error) {
    if (error instanceof MalformedAnswer) return false
    throw error
  }
}

const ODD = [null, undefined, true, -1, 0.5, 255, 256, 2 ** 53, 1e300, "", "0", "-5", "1e3", "0OIl", [], [[]], {}]
const HUGE = ["9".repeat(100_000), Array<number>(100_000).fill(1), { length: 2 ** 40 }]

describe("the parser of blocks", () => {
  it("reads a block with one value replaced, or refuses it with a typed error", () => {
    const random = choices(1)
    const outcomes = Array.from({ length: 1000 }, (_, i) => {
      const block = parseExactly(text)
      const places: Array<readonly [any, string]> = []
      const visit = (value: any) => {
        if (typeof value !== "object" || value === null) return
        for (const key of Object.keys(value)) {
          places.push([value, key])
          if (key !== "logMessages") visit(value[key])
        }
      }
      visit(block)
      const [holder, key] = places[random.between(0, places.length - 1)]!
      const values = i % 20 === 0 ? HUGE : ODD
      holder[key] = values[random.between(0, values.length - 1)]
      return isRead(JSON.stringify(block))
    })
    assert.isTrue(isRead(text))
    assert.includeMembers(outcomes, [true, false])
  })

  it("does the same with damaged text", () => {
    const random = choices(2)
    for (let i = 0; i < 500; i++) {
      const at = random.between(0, text.length)
      const inserted = '0919[]{},"\\-e'[random.between(0, 12)]!.repeat(random.between(0, 20))
      isRead(text.slice(0, at) + inserted + text.slice(at + random.between(0, 20)))
      assert.isFalse(isRead(text.slice(0, Math.min(at, text.length - 1))))
    }
    assert.isFalse(isRead("[".repeat(2_000_000)))
    const unending = `"other":{"preBalances":[${"1, ".repeat(500_000)}0.5]},"blockhash"`
    assert.isTrue(isRead(text.replace('"blockhash"', unending)))
  })

  it("refuses balances whose keys are missing, as when a node leaves out those of a lookup table", () => {
    assert.isFalse(isRead(text.replaceAll('"loadedAddresses"', '"other"')))
  })
})

/** Makes a body long enough to be parsed by transaction. */
const padding = "x".repeat(70_000)

const LOOKALIKES = [
  '},{"meta":',
  '},{"version":',
  "},{",
  '"transactions":[{"meta":',
  '"err":{',
  '"err":null',
  '"preBalances":[12345678901234567890]',
  "]}}",
  "\\",
  '"',
  "é€😀",
]

/** An answer whose texts, further keys, order of keys and white space could mislead a parser that cuts it up. */
const trickyAnswer = (random: Choices): string => {
  const pick = <A>(list: ReadonlyArray<A>) => list[random.between(0, list.length - 1)]!
  const [shuffled, spaced, nested] = [pick([0, 0, 0.1, 1]), pick([0, 0, 0.02, 1]), pick([0, 0, 0.3])]
  const space = () => (random.chance(spaced) ? pick([" ", "\n", "\r\n\t"]) : "")
  const write = (value: unknown): string => {
    if (typeof value === "bigint") return `${value}`
    if (typeof value !== "object" || value === null) return JSON.stringify(value)
    const item = (one: unknown) => space() + write(one) + space()
    if (Array.isArray(value)) return `[${value.map(item).join()}]`
    const entries = Object.entries(value)
    if (random.chance(shuffled)) entries.sort(() => random.next() - 0.5)
    return `{${entries.map(([key, one]) => `${item(key)}:${item(one)}`).join()}}`
  }
  const decoy = () => (random.chance(nested) ? { decoy: { transactions: transactions.map(({ json }) => json) } } : {})
  const lookalike = () => pick(LOOKALIKES) + pick(LOOKALIKES)
  const list = Array.from({ length: random.between(0, 8) }, () => {
    const { json } = pick(transactions)
    const err = pick([null, null, null, lookalike(), { InstructionError: [0, { BorshIoError: lookalike() }] }])
    const logMessages = [lookalike(), "meta", nodeJson(json), lookalike()]
    return { ...json, meta: random.chance(0.05) ? null : { ...json.meta, err, logMessages }, ...decoy() }
  })
  return write({ note: lookalike(), ...decoy(), result: { ...header, transactions: list, ...decoy() }, padding })
}

/** Writes equal blocks alike. A balance may be a number or a string, so only its digits count. */
const replacer = (key: string, value: any) =>
  key === "lamports" || typeof value === "bigint" ? `${value}` : value instanceof Map ? [...value] : value

const parseNow = (body: Buffer) => Effect.runSync(parseBody(body))

const outcomeOf = (answer: any) => {
  try {
    return { block: JSON.stringify(readBlock(answer?.result, slot), replacer) }
  } catch (error) {
    if (error instanceof MalformedAnswer) return error.message
    throw error
  }
}

describe("a block that is parsed by transaction", () => {
  it("is the block of the whole parse, whatever its texts, order of keys and white space", () => {
    const random = choices(3)
    const wereCut = Array.from({ length: 400 }, () => {
      const answer = trickyAnswer(random)
      const [parsed, whole] = [parseNow(Buffer.from(answer)) as any, outcomeOf(parseExactly(answer))]
      assert.isObject(whole)
      assert.deepStrictEqual(outcomeOf(parsed), whole)
      return parsed.result.transactions.some(({ meta }: any) => meta?.logMessages === null)
    })
    assert.includeMembers(wereCut, [true, false])
  })

  it("is read or refused like the whole parse if its text is damaged", () => {
    const random = choices(4)
    for (let i = 0; i < 300; i++) {
      const answer = trickyAnswer(random)
      const at = random.between(0, answer.length - padding.length)
      const damaged = Buffer.from(
        answer.slice(0, at) + LOOKALIKES[i % LOOKALIKES.length] + answer.slice(at + random.between(0, 20)),
      )
      assert.deepStrictEqual(outcomeOf(parseNow(damaged)), outcomeOf(parseExactly(damaged.toString("latin1"))))
    }
  })

  it("takes no payments from another list of transactions in the answer", () => {
    const decoy = { transactions: transactions.map(({ json }) => json) }
    const answer = nodeJson({ decoy, result: { ...header, transactions: [] }, padding })
    assert.isEmpty(readBlock((parseNow(Buffer.from(answer)) as any).result, slot).changes)
  })

  it.each([MAX_ANSWER_NESTING, MAX_ANSWER_NESTING + 1])("has the same limit of nesting, at %i levels", (levels) => {
    const failed = `{"meta":{"err":${"[".repeat(levels - 5)}${"]".repeat(levels - 5)}}}`
    const answer = `{"result":{"transactions":[${failed},{"meta":null}]},"padding":"${padding}"}`
    assert.strictEqual(parseNow(Buffer.from(answer)) === TOO_DEEP, levels > MAX_ANSWER_NESTING)
  })
})
