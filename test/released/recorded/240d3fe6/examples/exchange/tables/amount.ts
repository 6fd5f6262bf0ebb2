import { Type } from "@mikro-orm/core"

/** An amount in a token's smallest unit. Stored as text, because a uint256 overflows SQLite and JavaScript numbers. */
export class Amount extends Type<bigint, string> {
  override convertToDatabaseValue(amount: bigint): string {
    return amount.toString()
  }

  override convertToJSValue(text: string): bigint {
    return BigInt(text)
  }

  override getColumnType(): string {
    return "text"
  }
}
