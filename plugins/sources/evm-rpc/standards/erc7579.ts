/* The modules of ERC-7579, which smart accounts have, and Safes with the adapter Safe7579. */
import type { Events, Functions, Sentence } from "./standard.ts"

/** The types of modules by their ids. A validator or an executor can move all funds. */
const MODULE_TYPES: Readonly<Record<string, string>> = {
  1: "validator",
  2: "executor",
  3: "fallback handler",
  4: "hook",
}

const moduleWas =
  (changed: string): Sentence =>
  ([type]) =>
    `the ${MODULE_TYPES[type!.value] ?? "module"} {1} was ${changed}`

/** The account itself logs these. Safe7579 makes its Safe do so in a delegate call, so a Safe's own code lacks them. */
export const MODULE_CHANGED: Events = {
  "ModuleInstalled(uint256 moduleTypeId, address module)": moduleWas("installed"),
  "ModuleUninstalled(uint256 moduleTypeId, address module)": moduleWas("removed"),
}

export const MODULE_FUNCTIONS: Functions = {
  "installModule(uint256,address,bytes)": "installs the module {1} on {to}",
  "uninstallModule(uint256,address,bytes)": "removes the module {1} from {to}",
}
