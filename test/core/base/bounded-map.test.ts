import { assert, describe, it } from "@effect/vitest"
import { BoundedMap } from "../../../core/base/bounded-map.ts"
import { Random } from "../../../server/devnet/simulated/random.ts"

describe("BoundedMap", () => {
  it.each([0, 1, 2, 7, 40])("holds the same entries as a list that is cut to its last %i", (limit) => {
    const random = new Random(limit, "operations")
    const map = new BoundedMap<number, number>(limit)
    let list: Array<[number, number]> = []
    for (let value = 0; value < 3_000; value++) {
      const key = random.between(0, 3 * limit + 1)
      const at = list.findIndex(([other]) => other === key)
      const others = list.filter(([other]) => other !== key)
      const operation = random.chance(0.003) ? "clear" : random.pick(["set", "getOrInsert", "renew", "delete"])
      if (operation === "set") {
        map.set(key, value)
        list[at === -1 ? list.length : at] = [key, value]
      } else if (operation === "getOrInsert") {
        assert.strictEqual(map.getOrInsert(key, value), at === -1 ? value : list[at]![1])
        if (at === -1) list.push([key, value])
      } else if (operation === "renew") {
        map.renew(key, value)
        list = [...others, [key, value]]
      } else if (operation === "delete") {
        assert.strictEqual(map.delete(key), at !== -1)
        list = others
      } else {
        map.clear()
        list = []
      }
      if (list.length > limit) list.shift()
      assert.strictEqual([...map].join(" "), list.join(" "), `after operation ${value}, ${operation} of ${key}`)
    }
  })
})
