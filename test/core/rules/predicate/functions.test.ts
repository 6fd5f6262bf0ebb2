import { keccak256, stringToBytes } from "viem"
import { assert, describe, it } from "vitest"
import { compilePredicate } from "../../../../core/rules/predicate/predicate.ts"
import { describeFunctions } from "../../../../core/rules/predicate/vocabulary.ts"
import { eventWith, failureOf, holds, problemsOf, shape } from "./evaluate.ts"

const MAX = 2n ** 256n - 1n

describe("abs, min, max and sum", () => {
  const event = eventWith({ value: MAX, other: MAX - 1n, ids: [MAX, MAX - 1n, 1n] })

  it.for([
    "abs(args.other - args.value) == 1",
    `abs(-args.value) == ${MAX} && abs(args.value) == ${MAX}`,
    "min(args.value, args.other) == args.other && max(args.other, args.value) == args.value",
    "min(args.ids) == 1 && max(args.ids) == args.value",
    `args.ids.sum() == ${2n * MAX}`,
    "args.orders.map(o, o.amount).sum() == 30",
    "args.ids.filter(x, x == 0).sum() == 0",
    "block.positions.sum() + max(block.number, 1) + abs(block.number) == 38000003",
    "abs(-args.price) == 1.5 && min(args.price, 2.0) == 1.5 && max([args.price, 2.0]) == 2.0",
    "[args.price, 0.25].sum() == 1.75",
  ])("%s", (source) => assert.isTrue(holds(source, event)))

  it.for([
    ["abs(name) > 0", "there is abs(int), abs(double)"],
    ["min(args.value, 1.5) > 0", "there is min(int, int), min(list<int>), min(double, double)"],
    ["max(1, 2, 3) > 0", "max(list<int>)"],
    ["sum(args.ids) > 0", "there is list<int>.sum()"],
    ["args.orders.sum() > 0", "there is no list<record>.sum()"],
  ] as const)("refuses %s", ([source, message]) => assert.include(problemsOf(source).join(), message))

  it("fails for an empty list, a total beyond the bound, and too much work", () => {
    assert.include(failureOf("min(args.ids) > 0", eventWith({ ids: [] })), "the list is empty")
    assert.include(failureOf("args.ids.sum() > 0", eventWith({ ids: [2n ** 511n, 2n ** 511n] })), "more than 512 bits")
    const long = eventWith({ ids: Array.from({ length: 2000 }, () => 1n) })
    assert.include(failureOf("args.ids.all(x, args.ids.sum() > 0)", long), "10000 steps")
  })
})

describe("keccak256", () => {
  it.for([
    "keccak256('') == '0xc5d2460186f7233c927e7db2dcc703c0e500b653ca82273b7bfad8045d85a470'",
    "keccak256('MINTER_ROLE') == '0x9F2DF0FED2C77648DE5860A4CC508CD0818C85B8B8A1AB4CEEEF8D981C8956A6'",
    "args.data.startsWith(keccak256('transfer(address,uint256)').substring(0, 10))",
    "keccak256(name) in [keccak256('Approval'), keccak256('Transfer')]",
    `keccak256('Zoë 🙂') == '${keccak256(stringToBytes("Zoë 🙂"))}'`,
    `keccak256(args.data) == '${keccak256("0xa9059cbb00")}'`,
  ])("%s", (source) => assert.isTrue(holds(source)))

  it.for(["0xa9059cbb0", "0xa9059cbbzz", "a9059cbb"])(
    "fails on the bytes %s, instead of hashing a part of them",
    (data) =>
      assert.include(
        failureOf("keccak256(args.data) == keccak256(name)", eventWith({ data })),
        "keccak256(): the bytes",
      ),
  )

  it("refuses other types, warns of hex that is hashed as text, and bounds its work", () => {
    assert.include(problemsOf("keccak256(args.from) == args.data").join(), "keccak256(string)")
    const predicate = compilePredicate("keccak256('0xab') == args.data", shape)
    assert.include("warnings" in predicate ? predicate.warnings?.join() : "", "hashes the characters")
    assert.include(failureOf("keccak256(name) == args.data", eventWith({}, { name: "x".repeat(700_000) })), "steps")
  })
})

it("editors are told of these functions", () =>
  assert.includeMembers(
    describeFunctions().map(({ signature }) => signature),
    ["abs(int)", "min(int, int)", "max(list<int>)", "list<int>.sum()", "keccak256(string)"],
  ))
