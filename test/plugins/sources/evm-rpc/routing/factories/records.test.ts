import { assert, it } from "vitest"
import { endOf } from "../../../../../../core/plugin/index.ts"
import { recordOf } from "../../../../../../plugins/sources/evm-rpc/following/slow-reads/stored.ts"
import { Factories } from "../../../../../../plugins/sources/evm-rpc/routing/factories.ts"
import { FACTORY_KEY_PREFIX } from "../../../../../../plugins/sources/evm-rpc/selectors/factory.ts"
import { addressOf } from "../../../../../../server/devnet/simulated/transfer.ts"

it("takes only the records of factories for children, and not those of deferred samples", () => {
  const child = { key: `${FACTORY_KEY_PREFIX}0x01`, value: addressOf(1), cursor: endOf(1) }
  const sample = recordOf({ interest: "balance", revision: null, cursor: endOf(2), hash: "0x02", size: 1 })
  // A recheck and a scan pass all records of their network.
  const factories = new Factories([child, sample])
  assert.lengthOf(factories.originsOf(child.value), 1)
  assert.isEmpty(factories.originsOf(sample.value))
  // No factory is in use, so the records of all children are deleted.
  assert.deepStrictEqual(factories.takeRecords("all").forget, [{ key: child.key, value: child.value }])
})
