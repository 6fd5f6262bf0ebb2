interface Subject {
  readonly transaction?: string
  readonly block?: string
}

/** What a pasted hash, block number or explorer's URL names. Null if it names neither. */
export const subjectOf = (pasted: string): Subject | null => {
  const text = pasted.replaceAll(/[\s\p{Cf}"'`]/gu, "")
  const hash = /(?:^|\/)(?:0x)?([\da-f]{64})(?:$|[/?#.,])/i.exec(text)?.[1]
  if (hash !== undefined) return /\/blocks?\//i.test(text) ? null : { transaction: `0x${hash.toLowerCase()}` }
  const block = /(?:^#?|\/blocks?\/)(\d[\d,_]*)(?:$|[/?#])/i.exec(text)?.[1]
  if (block !== undefined) return { block: block.replaceAll(/\D/g, "") }
  // The network's plugin knows what the ids of its transactions look like.
  const other = /^\w+$/.test(text) ? text : /\/(?:tx|transactions?)\/(\w+)/i.exec(text)?.[1]
  return other === undefined ? null : { transaction: other }
}
