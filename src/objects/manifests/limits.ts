/**
 * The limits on manifest input. docs/hosts/files.md lists those that a user can reach. Each limit is checked before the
 * work that it bounds.
 */

const mebibyte = 1024 * 1024;

export const maxFolderDepth = 16;
export const maxFiles = 20_000;
/** Directory entries of any kind. A symbolic link to `/` leads to millions, each costing a system call. */
export const maxDirectoryEntries = 100_000;

/** 10,000 services fit, even as `kubectl get -o yaml` prints them. */
export const maxFileBytes = 64 * mebibyte;
export const maxTotalBytes = 128 * mebibyte;
/** Each item of a long List counts as a document. */
export const maxFileDocuments = 100_000;
export const maxTotalDocuments = 200_000;
/**
 * Limits on the documents of a file that cannot be parsed as objects, and on their total text. Beyond either, the rest
 * of the file is not read.
 */
export const maxUnreadable = { documents: 1000, characters: 4 * mebibyte };

/** No valid object is nested this deep. Deeper nesting could make the parser exhaust memory. */
export const maxNesting = 100;
/** The parser needs a few hundred bytes for each token. The largest CRDs have about 150,000. */
export const maxObjectTokens = 400_000;
/** The parser needs 30 bytes for each character in quotes. An API server takes objects of up to 3 MiB. */
export const maxObjectCharacters = 4 * mebibyte;
/** The limit for a List that cannot be split into its items, because they share YAML anchors. A List of 4 MiB fits. */
export const maxDocumentTokens = 2_500_000;
/** The length limit of any list or mapping in a spec. It is far above the limit of any field. */
export const maxListEntries = 10_000;
/** The limits on the number of values that the expansion of YAML aliases may add to a document. */
export const maxAliasValues = { perCharacter: 50, total: 2_000_000 };

/** How many problems of one severity are listed. The others are counted. */
export const maxListedProblems = { perFile: 20, total: 100 };
