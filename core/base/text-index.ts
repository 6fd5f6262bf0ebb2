const BUCKETS = 1024

/** The bucket of the three characters that start at an index. */
const bucketAt = (text: string, i: number): number =>
  Math.imul((text.charCodeAt(i) << 16) ^ (text.charCodeAt(i + 1) << 8) ^ text.charCodeAt(i + 2), 0x9e3779b1) >>> 22

/** Finds words in many texts. It reads only the texts that may have all trigrams of the words, at 128 bytes for each. */
export class TextIndex {
  readonly #texts: ReadonlyArray<string>
  /** The length of a row, which has one bit for each text. */
  readonly #width: number
  /** For each bucket, the row of the texts with a trigram in it. */
  readonly #rows: Int32Array

  constructor(texts: ReadonlyArray<string>) {
    const width = Math.ceil(texts.length / 32)
    const rows = new Int32Array(BUCKETS * width)
    for (const [n, text] of texts.entries()) {
      for (let i = 0; i + 2 < text.length; i++) rows[bucketAt(text, i) * width + (n >> 5)]! |= 1 << n
    }
    this.#texts = texts
    this.#width = width
    this.#rows = rows
  }

  /** The indexes of the texts that contain every word, in order. */
  find(words: ReadonlyArray<string>): ReadonlyArray<number> {
    const candidates = new Int32Array(this.#width).fill(-1)
    for (const word of words) {
      for (let i = 0; i + 2 < word.length; i++) {
        const row = bucketAt(word, i) * this.#width
        for (let j = 0; j < this.#width; j++) candidates[j]! &= this.#rows[row + j]!
      }
    }
    const found: Array<number> = []
    for (let n = 0; n < this.#texts.length; n++) {
      if (candidates[n >> 5]! & (1 << n) && words.every((word) => this.#texts[n]!.includes(word))) found.push(n)
    }
    return found
  }
}
