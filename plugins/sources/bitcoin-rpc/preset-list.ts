import type { PresetParameter } from "../../../core/plugin/index.ts"
import type { Values } from "../../shared/preset-values.ts"
import { shortAddress } from "../../shared/worded-values.ts"

export const LIST: PresetParameter = {
  name: "list",
  description: "the ID of a list of addresses, to watch in place of the address",
  type: "text",
}

/** What a preset watches: the list, if one is given, or else the address. */
export const watchedBy = (address: string, values: Values, name?: string) => {
  const list = values.list("list")
  return list === undefined
    ? { idPart: address.slice(-8), label: name ?? shortAddress(address), addresses: address }
    : { idPart: list, label: `the list ${list}`, addresses: { list } }
}
