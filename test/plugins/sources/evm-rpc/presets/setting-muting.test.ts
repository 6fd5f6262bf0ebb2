import { assert, it } from "@effect/vitest"
import { toHex } from "viem"
import type { FieldType } from "../../../../../core/model/fields.ts"
import { compileKey } from "../../../../../core/rules/gates/key.ts"
import { evmAddress } from "../../../../../plugins/shared/evm-address.ts"
import { readGivenAbi } from "../../../../../plugins/sources/evm-rpc/inspection/given-abi.ts"
import type { Inspected } from "../../../../../plugins/sources/evm-rpc/inspection/inspect.ts"
import { settingChanged } from "../../../../../plugins/sources/evm-rpc/presets/settings/setting-changed.ts"

const account = (number: number) => toHex(number, { size: 20 })
const accounts = (first: number, length: number) => Array.from({ length }, (_, i) => account(first + i))
const record = (fields: Record<string, FieldType>) => ({ kind: "record", fields, optional: true }) as const

const ADDRESS = { kind: "address", optional: true } as const
const READS = record({ leader: ADDRESS })
const SAMPLE = record({
  block: record({ number: { kind: "number" }, timestamp: { kind: "number", optional: true } }),
  reads: READS,
  previous: record({ reads: READS }),
  transaction: record({ from: ADDRESS }),
})

/** Returns the gate's key for a silent change of the getter `leader`, on a contract with these admins. */
const keysFor = (admins: ReadonlyArray<string>, administrators: ReadonlyArray<string> = []) => {
  const facts = {
    abi: readGivenAbi(["function leader() view returns (address)"]),
    name: "Ours",
    codes: [Buffer.alloc(1)],
    kinds: [],
    proxies: [],
    fragile: [],
    neededCode: [],
    answers: {},
    signers: [],
    safeLikeValues: [],
    pointers: [],
    undeployed: [],
    controllers: [],
    powers: admins.map((holder) => ({ role: "role admin", holder })),
    settings: { getters: ["leader"], officers: [], traffic: {}, administrators },
  }
  const drafts = settingChanged.generate({ address: account(1), facts } as unknown as Inspected, {}, {})
  if ("problems" in drafts) return assert.fail(JSON.stringify(drafts))
  const key = compileKey((drafts[0]!.gate as { by: string }).by, { fields: SAMPLE, identity: [], address: evmAddress })
  if ("problems" in key) return assert.fail(JSON.stringify(key))
  return (from: string, number: number, timestamp: number) =>
    key.keyOf({
      block: { number, timestamp },
      reads: { leader: account(3) },
      previous: { reads: { leader: account(2) } },
      transaction: { from },
    })
}

it("gives five samples in a row five slots, however long a chain's blocks take", () => {
  const keyOf = keysFor([account(100)])
  for (const blockSeconds of [0.25, 1, 2, 3, 12]) {
    const blocks = [0, 30, 60, 90, 120].map((seconds) => Math.ceil(seconds / blockSeconds))
    const keys = blocks.map((block) => keyOf(account(100), block, 1_800_000_000 + block * blockSeconds))
    assert.strictEqual(new Set(keys).size, 5, `blocks of ${blockSeconds} s`)
  }
})

it("lets no stranger who has once changed a setting take the place of an admin", () => {
  const admins = accounts(100, 14)
  const keyOf = keysFor(admins, accounts(200, 6))
  const keys = [...admins, account(999)].map((from) => keyOf(from, 0, 0))
  assert.strictEqual(new Set(keys).size, keys.length)
})
