import { assert, it } from "@effect/vitest"
import { getAddress, keccak256, toHex } from "viem/utils"
import { evmAddress } from "../../../plugins/shared/evm-address.ts"

it("an address has the checksum that viem gives it", () => {
  for (let i = 0; i < 200; i++) {
    const address = keccak256(toHex(i)).slice(0, 42)
    assert.strictEqual(evmAddress.format(address), getAddress(address))
    assert.strictEqual(evmAddress.parse(getAddress(address)), address)
  }
  assert.throws(() => evmAddress.format("0x12"), "invalid")
})
