import { type Address, encodeDeployData, encodeFunctionData, type Hex, parseAbi, zeroAddress } from "viem"
import type { Random } from "../../../../../../../server/devnet/simulated/random.ts"
import contracts from "../../../../../../support/contracts/Trees.json" with { type: "json" }

export const ACTOR = parseAbi([
  "struct Step { uint8 op; uint8 target; address to; uint8 amount; uint256 value; uint256 gas; bool catches; bytes data; }",
  "constructor(Step[] steps)",
  "function run(Step[] steps)",
  "event Paid(address to, uint256 value)",
  "event Destructs(address to, uint256 value)",
])

/** In the order of the contract's enums. */
const CALLS = ["call", "callcode", "delegatecall", "staticcall"] as const
const CREATIONS = ["create", "create2"] as const
const FAILURES = ["revert", "invalid", "out of gas"] as const
const OPS = [...CALLS, ...CREATIONS, "selfdestruct", ...FAILURES] as const
const TARGETS = ["self", "caller", "created"] as const
const AMOUNTS = ["received", "balance", "half"] as const

/** What a contract does, with the steps that the callee or the constructor runs. A transaction is the root step. */
export interface Step {
  readonly op: (typeof OPS)[number]
  /** `created` is the contract that the frame created last, or else its own. */
  readonly to?: Address | (typeof TARGETS)[number]
  readonly value?: number | (typeof AMOUNTS)[number]
  readonly gas?: number
  readonly uncaught?: true
  readonly steps?: ReadonlyArray<Step>
}

/** What trees can address: contracts of earlier transactions, and addresses without code. */
export interface Cast {
  readonly actors: ReadonlyArray<Address>
  readonly payees: ReadonlyArray<Address>
}

/** Few and small, so that equal payments and equal balances are common. No contract can afford the last. */
const VALUES = [0, 0, 1, 1, 1, 2, 2, 3, "received", "received", "balance", 1_000_000] as const

const DEPTH = 3

/** The last steps of a frame, if it does not simply return. */
const endOf = (random: Random, { actors, payees }: Cast): ReadonlyArray<Step> => {
  if (random.chance(0.12)) return [{ op: random.pick(["revert", "revert", ...FAILURES]) }]
  if (!random.chance(0.3)) return []
  const others = [random.pick(payees), random.pick(payees), random.pick(actors)]
  const to = random.pick([...TARGETS, ...others] as const)
  if (random.chance(0.5)) return [{ op: "selfdestruct", to }]
  // revm's tracers show both endings as the same payment again. After half of the balance, it may be true.
  return [
    { op: "call", to, value: random.pick([1, "half", "half"] as const) },
    { op: "selfdestruct", to: random.pick([to, "self"] as const) },
  ]
}

const stepOf = (random: Random, cast: Cast, depth: number): Step => {
  const common = { value: random.pick(VALUES), ...(random.chance(0.1) && { uncaught: true as const }) }
  if (depth === 0 || random.chance(0.35))
    return { op: "call", to: random.pick([...cast.payees, "caller", "created"]), ...common }
  const steps = stepsOf(random, cast, depth - 1)
  if (random.chance(0.3)) return { op: random.pick(CREATIONS), ...common, steps }
  return {
    op: random.pick(["call", "call", "call", "delegatecall", ...CALLS]),
    to: random.chance(0.6) ? random.pick(cast.actors) : random.pick(["created", ...TARGETS]),
    ...common,
    ...(random.chance(0.1) && { gas: random.between(3000, 60_000) }),
    steps,
  }
}

const stepsOf = (random: Random, cast: Cast, depth: number): ReadonlyArray<Step> => [
  ...Array.from({ length: random.between(depth === DEPTH ? 1 : 0, 3) }, () => stepOf(random, cast, depth)),
  ...endOf(random, cast),
]

/** A transaction that calls a contract or creates one. */
export const treeOf = (random: Random, cast: Cast): Step => ({
  ...(random.chance(0.15) ? { op: "create" } : { op: "call", to: random.pick(cast.actors) }),
  value: random.between(0, 3),
  steps: stepsOf(random, cast, DEPTH),
})

/** The input of a call, or the code of a creation. */
export const dataOf = ({ op, steps }: Step): Hex => {
  if (steps === undefined) return "0x"
  const args = [steps.map(encode)] as const
  return op === "create" || op === "create2"
    ? encodeDeployData({ abi: ACTOR, bytecode: contracts.Actor.bytecode as Hex, args })
    : encodeFunctionData({ abi: ACTOR, functionName: "run", args })
}

const encode = (step: Step) => {
  const { op, to = zeroAddress, value = 0, gas = 0, uncaught = false } = step
  const target = TARGETS.findIndex((one) => one === to) + 1
  return {
    op: OPS.indexOf(op),
    target,
    to: target === 0 ? (to as Address) : zeroAddress,
    amount: AMOUNTS.findIndex((one) => one === value) + 1,
    value: typeof value === "number" ? BigInt(value) : 0n,
    gas: BigInt(gas),
    catches: !uncaught,
    data: dataOf(step),
  }
}

/** One line for each step, indented by its depth. */
export const showTree = ({ op, steps = [], ...rest }: Step, indent = ""): string =>
  [
    `${indent}${[op, ...Object.entries(rest).map(([name, value]) => `${name}=${value}`)].join(" ")}`,
    ...steps.map((step) => showTree(step, `${indent}  `)),
  ].join("\n")
