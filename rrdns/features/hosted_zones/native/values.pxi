# Parses the tokens of a record into its owner name and RDATA.

cdef bint take_owner(const uint8_t *name, uint32_t size) noexcept nogil:
    """Store a name as the owner of this entry, and of later entries that omit theirs."""
    global buffer_size
    if reader.owner_size == size and memcmp(reader.owner, name, size) == 0:
        return True
    if BUFFER_OCTETS - buffer_size < size:
        return False
    memcpy(buffer + buffer_size, name, size)
    reader.owner, reader.owner_size = buffer + buffer_size, size
    buffer_size += size
    return True


cdef result_t read_name(uint8_t *name, uint32_t *size, bint is_owner) noexcept nogil:
    """Parse the current token into `name` (`MAX_NAME` bytes), in lowercase if it is an owner."""
    cdef const uint8_t *word = reader.word
    cdef uint32_t at, label = 0, used = 1, count = reader.size
    cdef bint is_absolute = word[count - 1] == c"."
    cdef uint8_t octet
    if count == 1 and word[0] == c"@":
        used = 0
    elif count == 1 and is_absolute:
        name[0], size[0] = 0, 1
        return IS_ODD if is_owner else IS_FINE
    else:
        if count - is_absolute > MAX_NAME - 2:
            return IS_ODD
        for at in range(count - is_absolute):
            octet = word[at]
            if octet == c".":
                if not end_label(name, label, used):
                    return IS_ODD
                label = used
            elif c"A" <= octet <= c"Z":
                octet |= 0x20 if is_owner else 0
            elif not (
                c"a" <= octet <= c"z" or c"0" <= octet <= c"9" or octet == c"-" or octet == c"_"
                or (octet == c"*" and is_owner)
            ):
                return IS_ODD
            name[used] = octet
            used += 1
        if not end_label(name, label, used):
            return IS_ODD
        if is_absolute:
            name[used], size[0] = 0, used + 1
            return IS_FINE
    if not reader.origin_size:
        return IS_NAMELESS if is_owner and not label else IS_ODD
    if used + reader.origin_size > MAX_NAME:
        return IS_ODD
    memcpy(name + used, reader.origin, reader.origin_size)
    size[0] = used + reader.origin_size
    return IS_FINE


cdef inline bint end_label(uint8_t *name, uint32_t label, uint32_t end) noexcept nogil:
    cdef uint32_t octets = end - label - 1
    name[label] = <uint8_t> octets
    return 0 < octets <= MAX_LABEL


cdef bint add_name() noexcept nogil:
    """Append the next token to the RDATA as a name, keeping its letter case."""
    global buffer_size
    cdef uint32_t size = 0
    if BUFFER_OCTETS - buffer_size < MAX_NAME or next_token() != WORD:
        return False
    if read_name(buffer + buffer_size, &size, False) != IS_FINE:
        return False
    buffer_size += size
    return True


cdef bint add_number(uint32_t octets) noexcept nogil:
    """Append the next token to the RDATA as a big-endian number of `octets` bytes."""
    global buffer_size
    cdef uint64_t number = 0
    cdef uint32_t at
    if next_token() != WORD or reader.size > 10 or BUFFER_OCTETS - buffer_size < octets:
        return False
    for at in range(reader.size):
        if not c"0" <= reader.word[at] <= c"9":
            return False
        number = 10 * number + reader.word[at] - c"0"
    if number >> 8 * octets:
        return False
    for at in range(octets):
        buffer[buffer_size + at] = <uint8_t> (number >> 8 * (octets - 1 - at))
    buffer_size += octets
    return True


# --- Parsing RDATA by record type ---

cdef bint read_rdata(uint32_t rrtype) noexcept nogil:
    """Parse the RDATA of a record and append it to `buffer`."""
    cdef int number
    if rrtype == TYPE_A:
        return read_address()
    if rrtype == TYPE_AAAA:
        return read_long_address()
    if rrtype == TYPE_TXT:
        return read_texts()
    if rrtype == TYPE_CAA:
        return read_caa()
    if rrtype == TYPE_MX:
        return add_number(2) and add_name()
    if rrtype == TYPE_SRV:
        return add_number(2) and add_number(2) and add_number(2) and add_name()
    if not add_name():
        return False
    if rrtype == TYPE_SOA:
        if not add_name():
            return False
        for number in range(SOA_NUMBERS):
            if not add_number(4):
                return False
    return True


cdef bint read_address() noexcept nogil:
    """Parse an IPv4 address in dotted decimal, without leading zeros."""
    global buffer_size
    cdef uint32_t at = 0, part, digits, value
    if next_token() != WORD or BUFFER_OCTETS - buffer_size < 4:
        return False
    for part in range(4):
        value = digits = 0
        while at < reader.size and c"0" <= reader.word[at] <= c"9" and digits < 4:
            value = 10 * value + reader.word[at] - c"0"
            digits += 1
            at += 1
        if not 0 < digits < 4 or value > 255 or (digits > 1 and reader.word[at - digits] == c"0"):
            return False
        buffer[buffer_size + part] = <uint8_t> value
        if part < 3:
            if at == reader.size or reader.word[at] != c".":
                return False
            at += 1
    buffer_size += 4
    return at == reader.size


cdef bint read_long_address() noexcept nogil:
    global buffer_size
    cdef char text[40]
    if next_token() != WORD or reader.size > 39 or BUFFER_OCTETS - buffer_size < 16:
        return False
    if memchr(reader.word, c".", reader.size) != NULL:
        return False
    memcpy(text, reader.word, reader.size)
    text[reader.size] = 0
    if inet_pton(AF_INET6, text, buffer + buffer_size) != 1:
        return False
    buffer_size += 16
    return True


cdef bint read_texts() noexcept nogil:
    """Parse the quoted strings of a TXT record, up to the end of the entry."""
    cdef bint is_there = False
    cdef const uint8_t *before
    cdef uint32_t depth
    cdef token_t token
    while True:
        before, depth = reader.at, reader.depth
        token = next_token()
        if token == NOTHING and is_there:
            # Rewind, because the caller expects to read the end of the entry itself.
            reader.at, reader.depth = before, depth
            return True
        if token != QUOTED or not add_text(True):
            return False
        is_there = True


cdef bint read_caa() noexcept nogil:
    cdef uint32_t at
    if not add_number(1) or next_token() != WORD:
        return False
    for at in range(reader.size):
        if not (c"a" <= reader.word[at] | 0x20 <= c"z" or c"0" <= reader.word[at] <= c"9"):
            return False
    return add_text(True) and next_token() == QUOTED and add_text(False)


cdef bint add_text(bint has_size) noexcept nogil:
    """Append the current token to the RDATA, unescaped; `has_size` adds a length byte."""
    global buffer_size
    cdef uint32_t at = 0, start = buffer_size + has_size, end = start
    if BUFFER_OCTETS - buffer_size < reader.size + 1:
        return False
    while at < reader.size:
        at += reader.word[at] == c"\\"
        buffer[end] = reader.word[at]
        at += 1
        end += 1
    if end - start > 255:
        return False
    if has_size:
        buffer[buffer_size] = <uint8_t> (end - start)
    buffer_size = end
    return True
