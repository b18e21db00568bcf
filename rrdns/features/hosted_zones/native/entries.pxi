# Tokenizes a zone file into records: lines, parentheses, comments, directives and TTLs.

cdef result_t read_file(
    const uint8_t *text, Py_ssize_t size, const uint8_t *origin, Py_ssize_t origin_size,
) noexcept nogil:
    """Read all entries into `records`."""
    global buffer_size, record_count
    cdef result_t result
    cdef token_t token
    cdef bint is_blank
    buffer_size = record_count = 0
    reader.at, reader.end, reader.depth = text, text + size, 0
    reader.has_default = reader.has_last = False
    reader.origin_size = reader.owner_size = 0
    if origin_size > MAX_NAME:
        return IS_ODD
    if origin != NULL:
        memcpy(reader.origin, origin, origin_size)
        reader.origin_size = origin_size
        if not take_owner(reader.origin, origin_size):
            return IS_ODD
    while reader.at < reader.end:
        if reader.at[0] == c"(":
            return IS_ODD
        is_blank = reader.at[0] == c" " or reader.at[0] == c"\t"
        token = next_token()
        if token == WORD:
            if not is_blank and reader.word[0] == c"$":
                result = read_directive()
            else:
                result = read_record(is_blank)
            if result != IS_FINE:
                return result
            token = next_token()
        if token != NOTHING:
            return IS_ODD
        # Skip the newline, unless this is the end of the file.
        reader.at += reader.at < reader.end
    return IS_FINE


cdef token_t next_token() noexcept nogil:
    """Read the next token of an entry, which may span several lines inside parentheses."""
    cdef const uint8_t *at = reader.at
    cdef const uint8_t *end = reader.end
    cdef uint8_t octet
    while True:
        if at == end:
            reader.at = at
            return ODD if reader.depth else NOTHING
        octet = at[0]
        if octet == c"\n":
            if not reader.depth:
                reader.at = at
                return NOTHING
        elif octet == c";":
            at = <const uint8_t *> memchr(at, 10, end - at)
            if at == NULL:
                at = end
            continue
        elif octet == c"(":
            reader.depth += 1
        elif octet == c")":
            if not reader.depth:
                return ODD
            reader.depth -= 1
        elif octet == c"\r":
            if at + 1 < end and at[1] != c"\n":
                return ODD
        elif octet != c" " and octet != c"\t":
            break
        at += 1
    if octet == c'"':
        at += 1
        reader.word = at
        while at < end and at[0] != c'"':
            if not 32 <= at[0] < 127:
                return ODD
            if at[0] == c"\\":
                at += 1
                if at == end or not 32 <= at[0] < 127 or c"0" <= at[0] <= c"9":
                    return ODD
            at += 1
        if at == end:
            return ODD
        reader.size = at - reader.word
        at += 1
        reader.at = at
        return QUOTED if at == end or is_between(at[0]) else ODD
    reader.word = at
    while at < end and is_plain(at[0]):
        at += 1
    reader.size = at - reader.word
    reader.at = at
    return WORD if reader.size and (at == end or is_between(at[0])) else ODD


cdef inline bint is_plain(uint8_t octet) noexcept nogil:
    return 32 < octet < 127 and not (
        octet == c"(" or octet == c")" or octet == c";" or octet == c'"' or octet == c"\\"
    )


cdef inline bint is_between(uint8_t octet) noexcept nogil:
    return (
        octet == c" " or octet == c"\n" or octet == c"\t" or octet == c"\r"
        or octet == c"(" or octet == c")" or octet == c";"
    )


cdef bint is_word(const char *upper, uint32_t size) noexcept nogil:
    """Return whether the current token equals `upper`, ignoring case."""
    cdef uint32_t at
    if reader.size != size:
        return False
    for at in range(size):
        if reader.word[at] & 0xDF != <uint8_t> upper[at] & 0xDF:
            return False
    return True


cdef result_t read_directive() noexcept nogil:
    cdef uint8_t name[MAX_NAME]
    cdef uint32_t size = 0
    cdef result_t result
    if is_word("$TTL", 4):
        if next_token() != WORD or not read_ttl(&reader.default_ttl):
            return IS_ODD
        reader.has_default = True
        return IS_FINE
    if not is_word("$ORIGIN", 7) or next_token() != WORD:
        return IS_ODD
    result = read_name(name, &size, True)
    if result == IS_FINE:
        memcpy(reader.origin, name, size)
        reader.origin_size = size
    return result


cdef result_t read_record(bint is_blank) noexcept nogil:
    """Parse a record whose first token has been read; `is_blank` means that it omits the owner."""
    global record_count
    cdef uint8_t name[MAX_NAME]
    cdef uint32_t size = 0, ttl = 0, start
    cdef bint has_ttl = False
    cdef result_t result
    cdef record_t *record
    if is_blank:
        if not reader.owner_size and not (
            reader.origin_size and take_owner(reader.origin, reader.origin_size)
        ):
            return IS_ODD
    else:
        result = read_name(name, &size, True)
        if result != IS_FINE:
            return result
        if not take_owner(name, size) or next_token() != WORD:
            return IS_ODD
    while True:
        if c"0" <= reader.word[0] <= c"9":
            if not read_ttl(&ttl):
                return IS_ODD
            has_ttl = True
        elif not is_word("IN", 2):
            break
        if next_token() != WORD:
            return IS_ODD
    if record_count == MAX_RECORDS:
        return IS_ODD
    record = &records[record_count]
    record.rrtype = read_type()
    if record.rrtype == TYPE_SOA and not reader.origin_size:
        memcpy(reader.origin, reader.owner, reader.owner_size)
        reader.origin_size = reader.owner_size
    start = buffer_size
    if not record.rrtype or not read_rdata(record.rrtype):
        return IS_ODD
    # Leave an oversized record to the Python reader, which reports it (zonefile/rdata.py).
    if buffer_size - start > 0xFF00:
        return IS_ODD
    record.owner, record.owner_size = reader.owner, reader.owner_size
    record.rdata, record.size = buffer + start, buffer_size - start
    if has_ttl:
        reader.last_ttl, reader.has_last = ttl, True
    elif reader.has_default:
        ttl = reader.default_ttl
    else:
        ttl = reader.last_ttl
        if not reader.has_last:
            if record.rrtype != TYPE_SOA:
                return IS_ODD
            # Without $TTL or an earlier TTL, the SOA's minimum becomes the default.
            ttl = reader.default_ttl = load32(buffer + buffer_size - 4)
            reader.has_default = True
    # Leave a TTL of 1 to the Python reader, which warns about it (Cloudflare's "automatic").
    if ttl > MAX_TTL or ttl == 1:
        return IS_ODD
    record.ttl = ttl
    record_count += 1
    return IS_FINE


cdef uint32_t read_type() noexcept nogil:
    """Return the RR type that the current token names, or 0 if this reader does not support it."""
    if is_word("A", 1):
        return TYPE_A
    if is_word("NS", 2):
        return TYPE_NS
    if is_word("MX", 2):
        return TYPE_MX
    if is_word("CNAME", 5):
        return TYPE_CNAME
    if is_word("TXT", 3):
        return TYPE_TXT
    if is_word("AAAA", 4):
        return TYPE_AAAA
    if is_word("SRV", 3):
        return TYPE_SRV
    if is_word("SOA", 3):
        return TYPE_SOA
    if is_word("CAA", 3):
        return TYPE_CAA
    return TYPE_PTR if is_word("PTR", 3) else 0


cdef bint read_ttl(uint32_t *ttl) noexcept nogil:
    """Parse the current token as a TTL: seconds, or numbers with units such as 1h30m."""
    cdef uint64_t total = 0, number
    cdef uint32_t at = 0, digits
    cdef uint8_t unit
    while at < reader.size:
        number = digits = 0
        while at < reader.size and c"0" <= reader.word[at] <= c"9":
            number = 10 * number + reader.word[at] - c"0"
            digits += 1
            at += 1
            if digits > 10:
                return False
        if not digits:
            return False
        if at < reader.size:
            unit = reader.word[at] | 0x20
            at += 1
            if unit == c"w":
                number *= 604800
            elif unit == c"d":
                number *= 86400
            elif unit == c"h":
                number *= 3600
            elif unit == c"m":
                number *= 60
            elif unit != c"s":
                return False
        total += number
        if total > MAX_TTL:
            return False
    ttl[0] = <uint32_t> total
    return True
