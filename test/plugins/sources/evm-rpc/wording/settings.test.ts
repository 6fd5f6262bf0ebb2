import { assert, it } from "@effect/vitest"
import { contextOf } from "../../../../../plugins/sources/evm-rpc/wording/context.ts"
import type { Log } from "../../../../../plugins/sources/evm-rpc/wording/event.ts"
import { OTHER_SETTINGS, wordSettings } from "../../../../../plugins/sources/evm-rpc/wording/settings.ts"

const [VAULT, STRANGER] = ["11", "22"].map((byte) => `0x${byte.repeat(20)}`)

it("lets no text in a setting's event close its quotes, and so name another sender or setting", () => {
  const context = contextOf({
    selector: undefined,
    config: { chain_id: 1 },
    explorer: undefined,
    nameOf: (address) => (address === VAULT ? "Vault" : undefined),
  })
  const named = { address: VAULT, name: "NameSet", signature: "NameSet(string)" }
  const tagged = { address: VAULT, name: "TagsSet", signature: "TagsSet(string[],uint256)" }
  const log = {
    ...named,
    kind: "event",
    args: { name: 'x", in a transaction by Treasury' },
    logs: { [OTHER_SETTINGS]: [{ ...tagged, args: { tags: ["y”; FeeSet: fee 0"], count: "1000" } }] },
    transaction: { from: STRANGER },
  }
  assert.strictEqual(
    wordSettings(log as unknown as Log, context).text,
    `NameSet on Vault: name "x', in a transaction by Treasury"; TagsSet: tags "y', FeeSet: fee 0", count 1,000, in a transaction by 0x2222…2222`,
  )
})
