import type { Preset, PresetParameter } from "../../core/plugin/contract/preset.ts"
import { PRESETS as bitcoin } from "../../plugins/sources/bitcoin-rpc/presets.ts"
import { PRESETS as evm } from "../../plugins/sources/evm-rpc/presets/presets.ts"
import { PRESETS as solana } from "../../plugins/sources/solana-rpc/presets.ts"
import { escaped, LIST, optionList } from "./table.ts"

const rowOf = (parameter: PresetParameter) => [
  `\`${parameter.name}\``,
  parameter.required ? "required" : parameter.default === undefined ? "" : `default \`${parameter.default}\``,
  parameter.description,
]

/** The parameters of a preset. Those that it shares with the EVM preset of its name are only named. */
const parametersOf = (preset: Preset): Array<string> => {
  const described = evm.find((other) => other !== preset && other.name === preset.name)?.parameters.map(rowOf) ?? []
  const isShared = (cells: ReadonlyArray<string>) => described.some((other) => other.join() === cells.join())
  const rows = preset.parameters.map(rowOf)
  const shared = rows.filter(isShared).map(([name]) => name!)
  if (shared.length < 2) return rows.length > 0 ? [optionList(rows)] : []
  const sentence = `${LIST.format(shared)} are as on [EVM chains](#${preset.name}).`
  return [optionList(rows.filter((cells) => !isShared(cells))), sentence]
}

const sectionsOf = (presets: ReadonlyArray<Preset>): string =>
  presets.flatMap((preset) => [`### ${preset.name}`, escaped(preset.description), ...parametersOf(preset)]).join("\n\n")

/** The presets of each built-in source, under the name of their part of the page. */
export const presetSections = (): Array<[name: string, text: string]> =>
  Object.entries({ evm, bitcoin, solana }).map(([chain, presets]) => [`${chain}-presets`, sectionsOf(presets)])
