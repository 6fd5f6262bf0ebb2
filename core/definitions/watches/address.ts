import { oneLine } from "../../base/defang.ts"
import { pastedId } from "../../base/explorer-link.ts"
import { type AddressFormat, addressFault } from "../../model/fields.ts"
import type { Preset } from "../../plugin/contract/preset.ts"
import type { SourcePlugin } from "../../plugin/contract/source.ts"

/** What a watch needs of a network's source. */
export interface WatchableSource {
  readonly module: string
  readonly format: AddressFormat
  readonly presets: ReadonlyArray<Preset>
  readonly abiProblems: SourcePlugin["abiProblems"]
}

/** Says why a text is no address of a source. */
export const addressMessage = ({ module, format }: WatchableSource, written: string): string =>
  `'${oneLine(written, 100)}' ${addressFault(format, pastedId(written)) ?? `is not an address of ${module}`}`
